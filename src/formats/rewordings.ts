// Comments and messages in files on hosts that were reworded after clusters had been installed with them. A unit restarts when any byte of its files
// changes, so a host keeps the earlier wording of a file until that file changes for another reason (phases/steps/wording.ts).
// Only wording belongs here: existing hosts never receive an edit that is listed.

/** A passage of a template, without expressions, and what stood in its place. */
type Rewording = readonly [current: string, earlier: string];

const NO_PROXY: Rewording = [
  '# Cluster traffic must not go through a proxy that is set for the whole host.',
  '# A proxy for everybody on the host would get what the cluster says to itself.',
];
const LEADER: Rewording = [
  '# Without this, there would be no leader for 15 seconds after a restart.',
  '# Otherwise nobody would lead for a quarter of a minute after a restart.',
];

/** By template. */
export const REWORDINGS: Readonly<Record<string, readonly Rewording[]>> = {
  'api-endpoint/haproxy.cfg.hbs': [
    [
      '# Node-local load balancer for the Kubernetes API: listens on loopback and forwards to all control planes.',
      "# The node's way to the Kubernetes API: its own loopback, in front of all control planes.",
    ],
    [
      '# A reload hands over the listener; open connections are closed after this time at the latest.',
      '# A reload hands the listener over; what is open then ends by itself, at the latest after this.',
    ],
    [
      '# Random jitter in percent, so that nodes started together do not run their health checks together.',
      '# In percent: nodes that were started together do not ask together.',
    ],
    ['# Watches stay open and idle for a long time.', '# Watches stay open and quiet for long.'],
    ['# If a server refuses a connection, retry on another one.', '# A server that refuses is not asked again at once: another one is.'],
    [
      '# The check interval grows with the number of nodes. A refused connection goes to another server without waiting for a check.',
      '# The more nodes there are, the less often each asks. One that refuses a connection is not waited for: another one gets it.',
    ],
    [
      '# The only server: it gets connections while it shuts down, and keeps them while its etcd is slow.',
      '# There is no other to go to: one that is leaving gets connections for as long as it takes them, and keeps them while its etcd is slow.',
    ],
    [
      '# A server that is shutting down gets no new connections and drains the open ones. Connections to a server that is down are closed.',
      '# One that is leaving gets no new connections, and answers on those that it has until it ends them itself. Those of one that is down are cut.',
    ],
  ],
  'containerd/containerd.service.hbs': [
    [
      '# Startup inspects every container and image, which takes minutes on a slow disk. The kubelet waits for it.',
      '# It is ready when it has looked at every container and image, which takes minutes on a slow disk. The kubelet waits for that.',
    ],
    [
      "# systemd's default: containers inherit this limit, and some programs allocate memory for every possible file descriptor.",
      '# As systemd has it for everybody: containers inherit it, and some programs fill a table for each file that they might open.',
    ],
  ],
  'crictl/crictl.sh.hbs': [
    [
      "# crictl for this host's container runtime, unless a config file or the environment sets another endpoint.",
      "# crictl with this host's container runtime, where neither a file nor the environment names another.",
    ],
    [
      '# crictl warns about a missing config file. `crictl config` creates the default one.',
      '# It warns of a file that it does not find. `crictl config` makes the usual one.',
    ],
  ],
  'dns-cache/pod.yaml.hbs': [
    ['# A static pod, so that it also runs while the API is unavailable.', '# Run by the kubelet itself, also while the API is away.'],
    ['# TCP avoids lost and truncated responses.', '# Over TCP no answer is lost on the way, and none is too long.'],
    [
      '# Listening on this port in the host network requires root with this capability.',
      "# On the host's own network only root may listen on this port, and that with this one capability.",
    ],
  ],
  'etcd/await-data.sh.hbs': [
    [
      '# Keeps etcd from starting with missing or partial data: it would bootstrap a new cluster with its old ID, or forget its votes.',
      '# Before etcd starts: where it had data and has none, or a part of them, it would found another cluster under its old id, or forget what it has voted for.',
    ],
    ['Run slipway repair for the next steps.', 'slipway repair tells what to do.'],
    [
      'has lost its etcd data. If its disk is not mounted, mount it, and etcd will start.',
      'had data of etcd, and has none. If its disk is not mounted, mount it: etcd starts then.',
    ],
    [
      'If the data is lost permanently: slipway remove HOST --dead, then slipway join HOST; if no other member is left, restore a backup.',
      'If the data are gone for good: slipway remove HOST --dead, then slipway join HOST; where no other member is left, restore a backup.',
    ],
  ],
  'etcd/defrag.sh.hbs': [
    [
      "# Reclaims the space that compaction has freed in etcd. A member is unresponsive while it is defragmented, so the first member in etcd's list",
      "# Gives space back that compaction has freed in etcd's files. A member answers nobody meanwhile: so the first in etcd's own list does it for all, one after",
    ],
    [
      '# defragments all of them one at a time, the leader last, and only if all respond and the gain is large enough. With the argument `space` (etcd',
      '# the other and the leader last, while all of them answer; and it is not worth it for little. With the argument `space`, etcd takes no more writes for want',
    ],
    [
      '# has exceeded its quota), this host compacts old revisions, defragments every member that responds, and disarms the alarm.',
      '# of it: then this host forgets old revisions first, does it for all that answer whatever it is worth, and lets writes in again.',
    ],
    ['skipped: this member is a learner', 'not here: this member is a learner'],
    [
      '# etcdctl disarms all alarms or none, and a corruption alarm must stay.',
      '# etcdctl disarms all alarms or none, and one of corruption has to stay.',
    ],
    [
      'the data of this member differs from the others: remove it from etcd first',
      'the data of this member differ from those of the others: take it out of etcd first',
    ],
    ['skipped: the first member defragments all members', 'not here: the first member does it for all'],
    [
      '# Its API server may have been fenced and still be starting: the next one must not go down before this one is back.',
      '# Its API server may have been ended for that, and only starts now: the next one would be away before it is back.',
    ],
    ['that took long: the other members are left for the next run', 'that took long: the others have their turn another night'],
  ],
  'etcd/etcd-defrag.timer.hbs': [['# Several clusters may share a disk.', '# Clusters beside each other may share a disk.']],
  'etcd/etcd.service.hbs': [
    NO_PROXY,
    [
      '# Runs as root, outside the sandbox, to see disks that are mounted while it waits.',
      '# As root, who sees what is mounted meanwhile.',
    ],
  ],
  'etcd/reconnect.sh.hbs': [
    [
      '# Runs after etcd starts. An API server has one etcd connection per resource, each with a backoff of up to two minutes, and reports ready long before',
      '# When etcd has started. An API server has a connection to it for each kind of object, and tries each the more rarely the longer etcd is away, in the end',
    ],
    [
      '# all have reconnected. So it is restarted if this is its only etcd member and the outage lasted longer than a restart takes.',
      '# every two minutes; it is ready long before the last one is back. So one that has no other member, and has waited for longer than a start takes, starts anew.',
    ],
    ['# A graceful stop would wait for those connections.', '# Asked to stop, it would wait for those connections.'],
  ],
  'flanneld/clear-other-backends.sh.hbs': [
    [
      '# Runs before flanneld, which does not clean up when it exits. Leftovers of another backend would keep carrying pod traffic, possibly unencrypted:',
      '# Runs before flanneld, which leaves most of what it made when it ends. What another backend has left would go on carrying the packets of pods, unencrypted too:',
    ],
    [
      "# a route to one node's subnet takes precedence over the wireguard or udp route to the whole pod network.",
      "# a route to one node's subnet goes before that of wireguard or udp to the whole network.",
    ],
    [
      '# The wireguard interface and its route disappear when flanneld stops; pod traffic would then take the default route, unencrypted.',
      '# The link of wireguard does go with flanneld, and its route: until it is back, what is sent to pods elsewhere would take the default route, in the clear.',
    ],
    [
      '# networkd removes routes without an interface unless their protocol is kernel.',
      "# networkd takes away routes without a link that are not the kernel's.",
    ],
    [
      '# host-gw routes have no interface of their own to delete. Routes of networkd, NetworkManager and routing daemons have another protocol.',
      '# Those of host-gw have no link to go with. Routes of networkd, NetworkManager and routing daemons have another protocol.',
    ],
    [
      '# Otherwise masquerading would continue until the next boot, and pods that depend on it would fail only then.',
      '# It would go on masquerading until the next boot, when nobody looks whether pods do without.',
    ],
  ],
  'flanneld/flanneld.service.hbs': [
    NO_PROXY,
    [
      "# The release links glibc statically, which crashes in the host's NSS modules: https://github.com/golang/go/issues/30310",
      "# The release has a static glibc, which crashes in the host's modules for names: https://github.com/golang/go/issues/30310",
    ],
    ["# Keeps networkd from managing the pod network's interfaces.", '# So that it leaves the links alone that will be made.'],
    [
      "# For host-local's lock. The sandbox can make only existing paths writable.",
      "# For host-local's lock. Only what is there can be made writable.",
    ],
    ['# flanneld waits until the API server, or etcd, responds.', '# It waits until the API server, or etcd, answers.'],
    [
      '# /run holds the subnet file, the wireguard key and the iptables lock.',
      '# In /run: its subnet, the key of wireguard, and the lock of iptables.',
    ],
  ],
  'flanneld/network-manager.conf.hbs': [
    ["# NetworkManager must not manage the pod network's interfaces (slipway)", '# Links of the pod network belong to it (slipway)'],
  ],
  'flanneld/networkd.network.hbs': [
    [
      "# networkd must not manage the pod network's interfaces, even if another file here matches all interfaces (slipway)",
      '# Links of the pod network belong to it, whatever another file here says of all links (slipway)',
    ],
  ],
  'flanneld/tell-networkd.sh.hbs': [
    [
      '# Reloads networkd so that it ignores pod interfaces, but only if test interfaces show that it would manage them.',
      '# Has networkd read that the links of pods are none of its business, but only where it would take them: trial links show that.',
    ],
    [
      '# A reload has side effects: netplan rewrites its files whenever systemd reloads, and networkd then reconfigures those interfaces, which removes',
      '# A reload is not harmless. netplan writes its files anew whenever systemd reloads, and networkd then configures those links anew, which takes every address',
    ],
    ["# addresses and routes that other programs added, such as keepalived's.", "# and route of others from them, such as keepalived's."],
    [
      '# The file appears when networkd first sees the interface; networkd decides once udev has processed it.',
      '# The file is there as soon as networkd has heard of the link; it decides when udev is done with that.',
    ],
  ],
  'flanneld/write-cni-config.sh.hbs': [
    [
      '# Writes the CNI configuration once flanneld is ready, so that no pod starts before the pod network works.',
      '# Runs when flanneld is ready: the node has a pod network from here on, and not before.',
    ],
    [
      '# flanneld does not update an existing interface, and running pods keep their MTU: they discover a smaller one from this interface.',
      '# flanneld leaves a link that is there as it is, and pods that run keep their MTU: by this one they learn a smaller.',
    ],
    [
      '# A hostPort applies to every address of the node: port 53 would capture the queries that pods send to the DNS cache.',
      '# A hostPort is of every address of the node: 53 would get what pods ask the cache.',
    ],
  ],
  'kube-apiserver/audit-policy.yaml.hbs': [
    ["# Frequent and harmless requests of the cluster's own components.", '# Frequent and harmless: the machinery watching itself.'],
    ['# Never log the contents of resources that may hold secrets.', '# Never the contents of what may hold secrets.'],
    ['# Access to running containers, and tunnels that bypass the network.', '# Into running containers, and around the network.'],
    [
      '# Routine reads of daemons. Their other reads are logged, because they may indicate stolen credentials.',
      '# What daemons read all the time. What else they try to read is worth a line: it may be somebody with their credentials.',
    ],
  ],
  'kube-apiserver/etcdctl.sh.hbs': [
    [
      "# etcdctl with the endpoints and client certificate of this host's API server, unless the environment or a flag sets others.",
      "# etcdctl with the members and the certificate of this host's API server, where neither the environment nor a flag names others.",
    ],
  ],
  'kube-apiserver/fence.sh.hbs': [
    [
      '# An API server without etcd keeps its connections but sends no updates, so CoreDNS would never see a new Service. Its port is also open during',
      '# An API server without etcd keeps its connections and tells them nothing new: CoreDNS behind one never learns of another Service. And while it starts its',
    ],
    [
      '# startup, which is all that most load balancers check. So `watch` kills it if its clients can use a working API server, and `await` keeps it from',
      '# port is open, which is all that most load balancers look at. So `watch` ends one whose clients have somewhere better to go, and `await` keeps it from',
    ],
    [
      '# If etcd has no quorum, no API server is killed: cached data is better than none. Neither is one that is only slow.',
      '# Where etcd has no quorum, nobody is ended: what API servers have in their caches is better than nothing. Nor is one that is only slow.',
    ],
    [
      'killing the API server, which cannot reach etcd while the one at ${lease##*/} can',
      'ending the API server, which has no etcd while the one at ${lease##*/} has',
    ],
    ['# A graceful stop would wait for etcd.', '# Asked to stop, it would wait for etcd.'],
  ],
  'kube-apiserver/kube-apiserver.service.hbs': [
    [
      '# Stops before etcd; without etcd its shutdown would take 90 seconds.',
      '# On the way down it goes before etcd, without which it would not end for a minute and a half.',
    ],
    [
      '# Readiness requires etcd, which on a new cluster waits for its slowest member.',
      '# Ready means that etcd answers: on a new cluster that takes as long as the slowest member.',
    ],
    [
      '# The same grace period as under kubeadm. Without etcd the shutdown would take 90 seconds, and there is no state to lose.',
      '# As long as a kubelet gives the one that kubeadm installs; without etcd it would wait for a minute and a half, and has nothing to lose.',
    ],
    NO_PROXY,
    [
      '# If /var/log is in memory, the directory is gone after every boot.',
      '# Where /var/log is kept in memory, every boot takes it away.',
    ],
    ['# With a timeout, in case etcdctl itself is broken.', '# Not for ever: it may be etcdctl that is broken.'],
    [
      '# It signals READY before the built-in RBAC roles exist; without them the controller manager exits and other clients back off. A server that never',
      '# It says READY before it has its own roles, without which the controller manager ends and others wait out their back-off. What never becomes ready is',
    ],
    ['# becomes ready does not fail here: health checks report it.', '# for others to name.'],
  ],
  'kube-apiserver/kubectl.sh.hbs': [
    [
      '# kubectl as the cluster administrator, for users without a kubeconfig of their own.',
      "# kubectl as the cluster's administrator, for whoever has no settings of his own.",
    ],
  ],
  'kube-apiserver/until-ready.sh.hbs': [
    [
      "# Exits when this host's API server is ready. It polls with openssl, which needs a sixth of kubectl's CPU time, and falls back to kubectl if",
      '# Ends when the API server of this host is ready. It needs the processors meanwhile: so openssl asks, which takes a sixth of the time of kubectl. Where',
    ],
    ['# openssl is missing or gets no clear response.', '# that is not installed, or gets neither a yes nor a no, kubectl does.'],
  ],
  'kube-controller-manager/kube-controller-manager.service.hbs': [NO_PROXY, LEADER],
  'kube-proxy/kube-proxy.service.hbs': [
    NO_PROXY,
    [
      'Except in nftables mode, kube-proxy does not remove the rules left by the mode ',
      'Only in the mode nftables does it take away by itself what the mode ',
    ],
    [', and those rules would keep ', ' has left, which goes on '],
    ['# Usually this is a single check, so no sandbox is set up for it.', '# Mostly that is one look, for which no sandbox is set up.'],
    [
      '# For packet filters, kernel parameters, their modules, and protection from the OOM killer.',
      '# Packet filters, kernel parameters and modules for them, and being the last to go when memory runs out.',
    ],
  ],
  'kube-scheduler/kube-scheduler.service.hbs': [NO_PROXY, LEADER],
  'kubelet/config.yaml.hbs': [
    ['# Signed by the CA ', '# Signed by the authority '],
    ['# Otherwise cAdvisor would query the other containerd on this host.', '# cAdvisor would ask the other containerd of this host.'],
    [
      '# Reserved for everything outside pods. Only the sum matters: pods are limited to the remainder.',
      '# For all that runs beside pods. What is kept under which name does not matter: pods are held to the rest.',
    ],
    [
      "# Eviction thresholds are the kubelet's defaults. Unused images are deleted before they are reached.",
      '# Pods are evicted as the kubelet does by default. Images that nobody uses go before it comes to that.',
    ],
    ['# logind.conf must allow the same delay.', '# Needs as much in logind.conf.'],
  ],
  'kubelet/kubelet.service.hbs': [
    NO_PROXY,
    [
      '# Graceful node shutdown: the kubelet can delay a shutdown only as long as logind allows, so logind must have loaded that setting.',
      '# It holds a shutdown of the host up until its pods have ended, for as long as logind lets it: that must have read so.',
    ],
    ["# The DNS cache's address must exist before the first pod uses it.", '# Before the first pod that is told to ask there.'],
    [
      '# The kubelet keeps the certificate that it rotated, unless Slipway has issued a newer one, which it then rotates immediately.',
      '# What the kubelet has renewed by itself counts until it is given a newer one, which it renews at once.',
    ],
    [
      '# The kubelet would exit on a checkpoint from another policy, or from a machine with different CPUs or memory.',
      '# It would end at a checkpoint of another policy than its flags name, or of a machine with other processors or memory.',
    ],
    [
      '# The node keeps its name if the hostname changes, for example through DHCP. The override is set only then (CIS 4.2.7).',
      '# The node keeps its name when the host gets another, as by DHCP at a boot. Until then there is none to override (CIS 4.2.7).',
    ],
    [
      '# Selects resolv.conf for pods at every start: systemd-resolved may have been enabled or disabled.',
      '# Where pods get their name servers from: systemd-resolved may have come or gone.',
    ],
  ],
  'kubelet/logind.conf.hbs': [
    [
      '# Gives the kubelet time to stop its pods before the host shuts down (slipway)',
      '# The kubelet ends its pods before the host goes down (slipway)',
    ],
  ],
};

/** A text that was rendered from `template`, as earlier releases rendered it. */
export const inEarlierWording = (template: string, text: string): string =>
  (REWORDINGS[template] ?? []).reduce((result, [current, earlier]) => result.replaceAll(current, () => earlier), text);
