import type { X509Certificate } from 'node:crypto';
import type { Host } from '../../config/cluster.ts';
import { stateOf, wasRead, type Context } from '../../phases/context/context.ts';
import { everyHost } from '../../phases/context/gather.ts';
import { certificatesOf } from '../../phases/issue-certificates.ts';
import { certificatesIn } from '../../pki/imported-ca.ts';
import { specDigest, specFields } from '../../pki/status.ts';
import { authorities, type CaName, type Issued } from '../../pki/types.ts';
import { certificatesProbe, firstIn, textsIn } from '../../view/certificates.ts';
import type { OpenCluster } from '../open/cluster.ts';

type Signers = ReadonlyMap<CaName, readonly X509Certificate[]>;

/**
 * Records the certificates that hosts have from recovered CAs, so that they stay in use until all hosts trust the new CAs. They are
 * recorded as matching the cluster file: any difference is corrected when the rotation replaces them.
 */
export async function adoptCertificates({ state, runner }: Pick<OpenCluster, 'state' | 'runner'>, context: Context): Promise<void> {
  const recovered = authorities.filter((name) => context.inventory.authorities[name]?.recovered);
  if (recovered.length === 0) return;
  const signers: Signers = new Map(
    await Promise.all(recovered.map(async (name) => [name, certificatesIn(await state.signingCertificate(name))] as const)),
  );
  const hosts = context.cluster.hosts.filter((host) => wasRead(context, host));
  const found = await everyHost(hosts, async (host) => {
    const { stdout } = await (await runner(host.name)).run(certificatesProbe(certificatesOf(context, host)));
    return recordsOf(context, host, { texts: textsIn(stdout), signers });
  });
  await state.recordCertificates(Object.fromEntries(found.flat()));
}

function recordsOf(context: Context, host: Host, { texts, signers }: { texts: Map<string, string>; signers: Signers }): [string, Issued][] {
  const { inventory } = context;
  const { files } = stateOf(context, host);
  return certificatesOf(context, host).flatMap((spec): [string, Issued][] => {
    const certificate = firstIn(texts.get(spec.certificatePath));
    const [certificateSha256, keySha256] = [spec.certificatePath, spec.keyPath].map((path) => files[path]?.sha256);
    if (!certificate || !certificateSha256 || !keySha256) return [];
    if (!signers.get(spec.authority)?.some(({ publicKey }) => certificate.verify(publicKey))) return [];
    const key = `${host.name}/${spec.name}`;
    const { generation } = inventory.authorities[spec.authority]!;
    const issued = {
      spec: specDigest(spec, generation),
      issuedFor: specFields(spec, generation),
      generation: inventory.certificates[key]?.generation ?? 1,
      certificateSha256,
      keySha256,
      notAfter: Date.parse(certificate.validTo),
    };
    return [[key, issued]];
  });
}
