// Requests that etcdctl cannot make, written out in protobuf: https://github.com/etcd-io/etcd/blob/main/api/etcdserverpb/rpc.proto
import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';

/** A field of less than 128 bytes. */
function field(number: number, content: string | Buffer): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([Buffer.of((number << 3) | 2, bytes.length), bytes]);
}

/** A RangeRequest. An empty `end` is sent, which no generated client does. */
export const range = (key: string, end: string): Buffer => Buffer.concat([field(1, key), field(2, end)]);

/** A TxnRequest that holds another one, which holds this RangeRequest. */
export const nested = (request: Buffer): Buffer => field(2, field(4, field(2, field(1, request))));

/** What the service KV answers the owner of this certificate and key: the bytes of its message, or its refusal. */
export async function callEtcd({ host, pem }: { host: string; pem: string }, method: 'Range' | 'Txn', message: Buffer): Promise<string> {
  const session = connect(`https://${host}:2379`, { cert: pem, key: pem, rejectUnauthorized: false });
  try {
    await once(session, 'connect');
    const call = session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.KV/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    call.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
    let refusal: unknown;
    // It stands in the trailers, or in the headers where nothing else is sent.
    for (const event of ['response', 'trailers']) call.on(event, (fields: IncomingHttpHeaders) => (refusal = fields['grpc-message']));
    const answer = Buffer.concat((await call.toArray()) as Buffer[]);
    return answer.length > 0 ? answer.toString('latin1') : String(refusal);
  } finally {
    session.destroy();
  }
}
