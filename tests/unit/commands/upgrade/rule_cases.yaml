# The cases of test_rules.py. Rule: [result, trigger, near misses...]. A near miss overrides keys of the trigger.
# The keys are those of a Compose service, and `to` (the target version), `nodes` (their versions; by default two on
# 26.1.5), `network` (API fields of the service's network), `daemon` (daemon.json), `info` and `state_bytes`.
local-volume-unpinned:
  - warning
  - {to: 28.5.2, volumes: ['data:/d']}
  - {volumes: ['nfs:/d']}
  - {volumes: ['/srv:/d:ro']}
  - {volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {nodes: [26.1.5]}
  - {deploy: {mode: global}}
  - {deploy: {placement: {constraints: [node.labels.n == 0]}}}
  - {nodes: [], deploy: {placement: {constraints: [node.labels.n == 0]}}}
anonymous-volume:
  - warning
  - {to: 28.5.2, volumes: [/d], nodes: [26.1.5]}
  - {volumes: ['data:/d']}
  - {volumes: [{type: tmpfs, target: /d}]}
logentries-default:
  - error
  - {to: 25.0.0, daemon: {log-driver: logentries}}
  - {to: 24.0.9}
  - {daemon: {}}
restart-policy:
  - warning
  - {to: 28.5.2, restart: on-failure}
  - {deploy: {restart_policy: {condition: any}}}
  - {deploy: {mode: replicated-job}}
traefik-api:
  - error
  - {to: 29.3.0, image: 'example.com:5000/traefik:v3.6.0@sha256:0', volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 28.5.2}
  - {image: traefik:v3.6.1}
  - {image: traefik:2.11.31}
  - {image: traefik/whoami:v1.10}
  - {daemon: {min-api-version: '1.24'}}
portainer-api:
  - error
  - {to: 29.0.0, image: portainer/portainer-ce:2.33.3-alpine, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 28.5.2}
  - {image: portainer/portainer-ce:2.33.5}
  - {daemon: {min-api-version: '1.24'}}
fixed-api-version:
  - error
  - {to: 29.2.1, environment: [DOCKER_API_VERSION=1.40], volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 29.3.0}
  - {environment: [DOCKER_API_VERSION=1.44]}
  - {daemon: {min-api-version: '1.24'}}
docker-socket-api:
  - warning
  - {to: 29.0.0, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 28.5.2}
  - {volumes: ['/run/other.sock:/s']}
  - {image: traefik:v3.6.1}
  - {daemon: {min-api-version: '1.24'}}
  - {image: crazymax/swarm-cronjob:1.14.0}
  - {to: 24.0.9, nodes: [23.0.6]}
open-files-limit:
  - warning
  - {to: 29.1.0}
  - {to: 28.5.2}
  - {nodes: [29.0.0]}
  - {ulimits: {nofile: 4096}}
  - {daemon: {default-ulimits: {nofile: {Soft: 4096}}}}
logentries-removed:
  - error
  - {to: 25.0.0, logging: {driver: logentries}}
  - {to: 24.0.9}
  - {logging: {driver: local}}
network-volume-address:
  - warning
  - {to: 25.0.0, volumes: ['cifs-with-addr:/d']}
  - {to: 25.0.1}
  - {volumes: ['data:/d']}
  - {volumes: ['cifs:/d']}
  - {volumes: ['nfs:/d', 'cifs:/e']}
tun-device-denied:
  - warning
  - {to: 27.4.1, cap_add: [NET_ADMIN]}
  - {to: 27.3.1}
  - {to: 27.5.0}
  - {cap_add: [NET_BIND_SERVICE]}
io-uring-blocked:
  - warning
  - {to: 25.0.0, nodes: [24.0.9], image: 'ghcr.io/tigerbeetle/tigerbeetle:0.16.0'}
  - {to: 24.0.9}
  - {nodes: [25.0.0]}
  - {image: 'postgres:18'}
  - {daemon: {seccomp-profile: /etc/docker/seccomp.json}}
ingress-rule-order:
  - warning
  - {to: 28.0.0, ports: ['80:80']}
  - {to: 28.0.1}
  - {ports: [{target: 80, mode: host}]}
overlay-ipv6-subnet:
  - error
  - {to: 27.0.1, network: {IPAM: {Config: [{Subnet: 'fd00::/64'}]}}}
  - {to: 26.1.5}
  - {network: {EnableIPv6: true, IPAM: {Config: [{Subnet: 10.0.0.0/24}]}}}
  - {network: {Driver: macvlan, IPAM: {Config: [{Subnet: 'fd00::/64'}]}}}
config-from-network:
  - error
  - {to: 28.0.0, network: {ConfigFrom: {Network: a}}}
  - {to: 28.0.1}
  - {network: {ConfigFrom: {Network: ''}}}
overlay-dns-28:
  - warning
  - {to: 28.2.2}
  - {to: 28.1.1}
  - {to: 28.3.0}
  - {nodes: [26.1.5]}
overlay-dns-29:
  - warning
  - {to: 29.6.2}
  - {to: 28.5.2}
  - {network: {Id: unused}}
encrypted-overlay-to:
  - error
  - {to: 29.2.0, network: {Options: {encrypted: ''}}}
  - {to: 29.2.1}
  - {network: {}}
  - {nodes: [29.0.0, 29.1.3]}
encrypted-overlay-from:
  - error
  - {to: 29.2.1, nodes: [29.2.1, 29.1.3], network: {Options: {encrypted: ''}}}
  - {to: 29.2.0}
  - {network: {}}
  - {nodes: [28.5.2, 28.5.2]}
encrypted-overlay-exposure:
  - warning
  - {to: 20.10.23, network: {Options: {encrypted: ''}}}
  - {to: 20.10.24}
  - {network: {}}
fixed-cidr-without-bip:
  - error
  - {to: 23.0.4, daemon: {fixed-cidr: 10.1.0.0/24}}
  - {to: 23.0.5}
  - {daemon: {fixed-cidr: 10.1.0.0/24, bip: 10.1.0.1/16}}
ipvlan-upgrade:
  - warning
  - {to: 23.0.0, network: {Driver: ipvlan}}
  - {to: 23.0.1}
  - {network: {Driver: macvlan}}
subnet-overlap:
  - warning
  - {to: 27.0.2}
  - {to: 27.0.3}
  - {to: 26.1.5}
bridge-dns:
  - warning
  - {to: 29.1.2}
  - {to: 29.0.1}
  - {to: 29.1.3}
storage-driver-deprecated:
  - warning
  - {to: 23.0.0, info: {Name: m, Driver: aufs}}
  - {to: 20.10.24}
  - {info: null, daemon: {storage-driver: aufs}}
aufs-overlay-removed:
  - error
  - {to: 24.0.0, daemon: {storage-driver: overlay}}
  - {to: 23.0.6}
  - {daemon: {storage-driver: overlay2}}
devicemapper-removed:
  - error
  - {to: 25.0.0, info: {Name: m, Driver: devicemapper}}
  - {to: 24.0.9}
  - {info: {Name: m, Driver: zfs}}
graph-removed:
  - error
  - {to: 23.0.0, daemon: {graph: /d}}
  - {to: 20.10.24}
  - {daemon: {data-root: /d}}
  - {daemon: {graph: ''}}
cluster-store-removed:
  - error
  - {to: 23.0.0, daemon: {cluster-store: x}}
  - {to: 20.10.24}
  - {daemon: {labels: [cluster-store]}}
  - {daemon: {cluster-store: '', cluster-store-opts: {}}}
oom-score-adjust-removed:
  - error
  - {to: 25.0.0, daemon: {oom-score-adjust: -500}}
  - {to: 24.0.9}
  - {daemon: {}}
  - {daemon: {oom-score-adjust: 0}}
api-cors-header-removed:
  - error
  - {to: 28.0.0, daemon: {api-cors-header: x}}
  - {to: 26.1.5}
  - {daemon: {}}
  - {daemon: {api-cors-header: ''}}
min-api-version-unsupported:
  - error
  - {to: 28.5.2, daemon: {min-api-version: '1.24'}}
  - {to: 29.0.0}
  - {daemon: {}}
nftables-backend:
  - error
  - {to: 29.0.0, daemon: {firewall-backend: nftables}}
  - {to: 29.6.0}
  - {daemon: {firewall-backend: nftables, iptables: false}}
  - {daemon: {firewall-backend: iptables}}
nftables-feature:
  - error
  - {to: 29.6.0, daemon: {firewall-backend: nftables}}
  - {to: 29.5.0}
  - {daemon: {firewall-backend: nftables, features: {swarm-nftables: true}}}
  - {to: 29.10.0}
swarm-cronjob-api:
  - error
  - {to: 25.0.0, image: crazymax/swarm-cronjob:1.12.0, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 24.0.9}
  - {image: crazymax/swarm-cronjob:1.13.0}
portainer-console:
  - warning
  - {to: 26.0.0, image: portainer/portainer-ce:2.19.5}
  - {to: 25.0.5}
  - {image: portainer/portainer-ce:2.20.3}
  - {image: portainer/agent:2.19.5}
portainer-image-sizes:
  - warning
  - {to: 25.0.5, image: portainer/portainer-ce:2.19.4}
  - {to: 24.0.9}
  - {image: portainer/portainer-ce:2.20.3}
cadvisor-engine-too-old:
  - warning
  - {to: 24.0.9, image: ghcr.io/google/cadvisor:0.56.2}
  - {to: 25.0.0}
  - {image: ghcr.io/google/cadvisor:v0.57.0}
telegraf-docker-input:
  - warning
  - {to: 27.3.1, image: telegraf:1.19, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 24.0.9}
  - {image: telegraf:1.31}
  - {volumes: []}
telegraf-api:
  - warning
  - {to: 29.0.1, image: telegraf:1.36.4-alpine, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 28.5.2}
  - {image: telegraf:1.37.0-alpine}
  - {volumes: []}
  - {daemon: {min-api-version: '1.24'}}
watchtower-api:
  - error
  - {to: 29.3.0, image: containrrr/watchtower, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 28.5.2}
  - {environment: {DOCKER_API_VERSION: 1.40}}
  - {image: nickfedor/watchtower}
  - {daemon: {min-api-version: '1.24'}}
cadvisor-metrics:
  - warning
  - {to: 29.0.0, image: gcr.io/cadvisor/cadvisor:v0.47.2}
  - {to: 28.5.2}
  - {image: ghcr.io/google/cadvisor:0.54.1}
alloy-cadvisor:
  - warning
  - {to: 29.0.2, image: grafana/alloy:v1.11.3, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 28.5.2}
  - {image: grafana/alloy:v1.20.0}
  - {volumes: []}
docker-client-api:
  - error
  - {to: 29.2.1, image: docker:24-cli, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
  - {to: 29.3.0}
  - {image: docker:25-cli}
localhost-healthcheck:
  - warning
  - {to: 26.0.0, nodes: [24.0.9, 24.0.9], healthcheck: {test: [CMD, wget, -q, 'http://localhost/']}}
  - {to: 25.0.5}
  - {nodes: [26.0.0]}
  - {healthcheck: {test: 'wget -q http://127.0.0.1/'}}
  - {healthcheck: {test: 'curl -f http://localhost/'}}
  - {sysctls: [net.ipv6.conf.all.disable_ipv6=1]}
  - {healthcheck: {disable: true, test: 'wget localhost'}}
read-only-submounts:
  - warning
  - {to: 25.0.0, nodes: [24.0.9, 24.0.9], volumes: ['/mnt:/mnt:ro']}
  - {to: 24.0.9}
  - {nodes: [25.0.0]}
  - {volumes: ['/mnt:/mnt', 'data:/d:ro']}
  - {volumes: ['/mnt:/mnt', './app.conf:/c:ro']}
  - {volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']}
volume-subpath-applied:
  - warning
  - {to: 28.0.0, volumes: [{type: volume, source: data, target: /d, volume: {subpath: a}}]}
  - {to: 27.5.1}
  - {volumes: ['data:/d']}
start-interval-ignored:
  - warning
  - {to: 25.0.0, healthcheck: {start_interval: 1s}}
  - {to: 25.0.1}
  - {healthcheck: {interval: 1s}}
fluentd-async-connect-removed:
  - error
  - {to: 28.0.0, logging: {driver: fluentd, options: {fluentd-async-connect: 'true'}}}
  - {to: 27.5.1}
  - {logging: {driver: fluentd, options: {fluentd-async: 'true'}}}
fluentd-address-scheme:
  - error
  - {to: 23.0.0, logging: {driver: fluentd, options: {fluentd-address: 'udp://log'}}}
  - {to: 20.10.24}
  - {logging: {driver: fluentd, options: {fluentd-address: 'tcp://log'}}}
placement-preference-stall:
  - warning
  - {to: 28.2.2, deploy: {placement: {preferences: [{spread: node.labels.zone}]}}}
  - {to: 28.3.0}
  - {deploy: {placement: {constraints: [node.role == manager]}}}
generic-resource-network:
  - warning
  - {to: 23.0.1, deploy: {resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}}}}
  - {to: 23.0.2}
  - {deploy: {resources: {reservations: {memory: 1G}}}}
cluster-volume-plugin:
  - warning
  - {to: 28.1.1, volumes: [{type: cluster, source: data, target: /d}]}
  - {to: 28.2.0}
  - {to: 26.0.2}
  - {volumes: ['data:/d']}
cached-private-image:
  - warning
  - {to: 29.6.2, image: registry.example.com/shop:1}
  - {to: 29.7.0}
  - {to: 29.5.3}
  - {image: nginx:1.27}
  - {image: docker.io/library/nginx}
registry-port-ignored:
  - warning
  - {to: 27.0.1, image: 'hub.example:5000/shop:1'}
  - {to: 27.0.2}
  - {image: hub.example/shop:1}
private-pull-client:
  - warning
  - {to: 28.0.3, image: hub.example/shop:1}
  - {to: 28.0.4}
  - {image: nginx}
schema1-image:
  - warning
  - {to: 26.0.0, image: 'ubuntu:10.04'}
  - {to: 25.0.5}
  - {image: 'ubuntu:22.04'}
  - {image: ubuntu}
github-packages-registry:
  - warning
  - {to: 28.2.0, image: docker.pkg.github.com/team/shop/app:1}
  - {to: 28.1.1}
  - {image: ghcr.io/team/app:1}
socketcall-32-bit:
  - warning
  - {to: 29.4.2, image: i386/debian}
  - {to: 29.4.3}
  - {image: debian}
loopback-registry:
  - warning
  - {to: 29.10.0, daemon: {insecure-registries: ['registry.internal:5000']}}
  - {to: 29.9.3}
  - {daemon: {log-driver: local}}
  - {daemon: {insecure-registries: ['registry.internal:5000', 127.0.0.0/8]}}
obsolete-socket-families:
  - warning
  - {to: 29.10.0, image: netatalk/netatalk}
  - {to: 29.9.3}
  - {image: debian}
ingress-host-firewall:
  - warning
  - {to: 29.9.3, ports: ['80:80']}
  - {to: 29.10.0}
  - {daemon: {userland-proxy: false}}
layer-extraction:
  - warning
  - {to: 29.7.1}
  - {to: 29.6.2}
  - {to: 29.7.2}
image-store-new-nodes:
  - warning
  - {to: 29.0.0}
  - {to: 28.5.2}
  - {nodes: [29.0.0]}
  - {daemon: {storage-driver: overlay2}}
  - {daemon: {features: {containerd-snapshotter: false}}}
image-store-downgrade:
  - warning
  - {to: 28.5.2, nodes: [29.7.2]}
  - {nodes: [28.5.2]}
  - {nodes: []}
  - {to: 29.0.0}
  - {daemon: {features: {containerd-snapshotter: true}}}
image-store-data-root:
  - warning
  - {to: 29.0.0, daemon: {data-root: /data}}
  - {to: 28.5.2}
  - {daemon: {data-root: /var/lib/docker}}
  - {daemon: {data-root: /data, storage-driver: overlay2}}
image-store-userns:
  - error
  - {to: 29.0.0, daemon: {userns-remap: default, features: {containerd-snapshotter: true}}}
  - {to: 28.5.2}
  - {daemon: {userns-remap: default}}
storage-driver-as-snapshotter:
  - warning
  - {to: 29.0.0, daemon: {storage-driver: zfs}}
  - {to: 29.0.1}
  - {daemon: {storage-driver: overlay2}}
image-store-registry-tls:
  - warning
  - {to: 29.4.3, daemon: {insecure-registries: [hub.example]}}
  - {to: 29.5.0}
  - {daemon: {insecure-registries: []}}
br-netfilter:
  - warning
  - {to: 27.3.1}
  - {to: 27.4.0}
  - {to: 27.2.1}
  - {network: {Name: host, Driver: host}}
interface-sysctl:
  - error
  - {to: 28.0.0, sysctls: {net.ipv4.conf.eth0.forwarding: 1}}
  - {to: 27.5.1}
  - {sysctls: {net.ipv4.conf.all.forwarding: 1}}
interface-order:
  - warning
  - {to: 28.0.0, networks: [a, b], environment: [BIND_INTERFACE=eth1]}
  - {to: 27.5.1}
  - {networks: [a]}
  - {environment: [METHOD=ethernet]}
host-and-other-network:
  - warning
  - {to: 28.0.4, networks: [a, b], network: {Name: host}}
  - {to: 27.5.1}
  - {networks: [a]}
  - {network: {}}
gateway-endpoint-not-found:
  - warning
  - {to: 29.0.1, networks: [a, b], network: {Driver: macvlan}}
  - {to: 29.0.2}
  - {network: {}}
  - {networks: [a]}
grace-period-connections:
  - warning
  - {to: 29.1.4, ports: ['80:80']}
  - {to: 29.1.5}
  - {ports: [{target: 80, mode: host}]}
  - {nodes: [28.5.2]}
ingress-from-same-node:
  - warning
  - {to: 29.8.2, ports: ['80:80']}
  - {to: 29.9.0}
  - {to: 29.7.2}
  - {ports: [{target: 80, mode: host}]}
ingress-ipv6-exposure:
  - warning
  - {to: 29.9.0, ports: ['80:80']}
  - {to: 29.7.2}
  - {nodes: [29.8.0]}
  - {daemon: {userland-proxy: false}}
udp-conntrack:
  - warning
  - {to: 29.5.0, ports: [{target: 53, protocol: udp, mode: host}]}
  - {to: 29.5.1}
  - {ports: ['53:53/udp', {target: 80, mode: host}]}
sctp-checksum:
  - warning
  - {to: 28.0.0, ports: ['9899:9899/sctp']}
  - {to: 27.5.1}
  - {ports: ['80:80']}
dns-options-resolved:
  - warning
  - {to: 23.0.1, dns_search: example.com}
  - {to: 23.0.2}
  - {dns: 192.0.2.1}
internal-network-external-dns:
  - warning
  - {to: 26.0.0, nodes: [24.0.9, 24.0.9], network: {Internal: true}}
  - {to: 25.0.4}
  - {networks: [a, b]}
  - {network: {}}
internal-network-dns-server:
  - warning
  - {to: 26.1.2, dns: [10.0.1.5], network: {Internal: true}}
  - {to: 26.1.3}
  - {dns: []}
  - {network: {}}
internal-network-traffic:
  - warning
  - {to: 25.0.2, network: {Internal: true}}
  - {to: 25.0.3}
  - {network: {Internal: false}}
ipv6-enabled-by-subnet:
  - warning
  - {to: 25.0.2, network: {IPAM: {Config: [{Subnet: 'fd00::/64'}]}}}
  - {to: 25.0.3}
  - {network: {EnableIPv6: true, IPAM: {Config: [{Subnet: 'fd00::/64'}]}}}
encrypted-overlay-module:
  - warning
  - {to: 24.0.0, nodes: [23.0.6], network: {Options: {encrypted: ''}}}
  - {to: 23.0.6}
  - {network: {}}
encrypted-overlay-firewall:
  - warning
  - {to: 25.0.0, nodes: [24.0.9, 24.0.9], network: {Options: {encrypted: ''}}}
  - {to: 24.0.9}
  - {nodes: [25.0.0, 25.0.0]}
  - {network: {}}
vlan-gateway:
  - warning
  - {to: 29.0.0, network: {Driver: macvlan}}
  - {to: 28.5.2}
  - {network: {Driver: macvlan, IPAM: {Config: [{Gateway: 192.0.2.1}]}}}
  - {network: {Driver: ipvlan, Options: {ipvlan_mode: l3}}}
macvlan-random-address:
  - warning
  - {to: 28.0.0, network: {Driver: macvlan}}
  - {to: 27.5.1}
  - {network: {Driver: ipvlan}}
macvlan-parent-down:
  - warning
  - {to: 28.0.1, network: {Driver: macvlan}}
  - {to: 28.0.2}
  - {network: {}}
ipvlan-external-dns:
  - warning
  - {to: 26.0.0, network: {Driver: ipvlan, Options: {ipvlan_mode: l3}}}
  - {to: 26.0.1}
  - {network: {Driver: ipvlan}}
bridge-direct-routing:
  - warning
  - {to: 28.0.0, network: {Driver: bridge}}
  - {to: 27.5.1}
  - {network: {}}
network-plugin-crash:
  - warning
  - {to: 29.0.2, network: {Driver: 'weaveworks/net-plugin:latest'}}
  - {to: 29.0.3}
  - {network: {}}
external-dns-29:
  - warning
  - {to: 29.1.0}
  - {to: 29.1.1}
nxdomain-as-servfail:
  - warning
  - {to: 24.0.0}
  - {to: 24.0.1}
duplicate-mac-address:
  - warning
  - {to: 25.0.2}
  - {to: 25.0.3}
bridge-port-not-forwarding:
  - warning
  - {to: 28.0.4}
  - {to: 28.1.0}
apparmor-parser:
  - warning
  - {to: 23.0.1}
  - {to: 23.0.2}
ipset-required:
  - warning
  - {to: 28.0.0}
  - {to: 28.0.1}
iptables-raw-table:
  - warning
  - {to: 28.5.2}
  - {to: 27.5.1}
  - {nodes: [28.0.0]}
  - {nodes: []}
  - {daemon: {iptables: false}}
lxc-apparmor:
  - warning
  - {to: 28.5.2, nodes: [28.5.1]}
  - {to: 28.5.1, nodes: [28.4.0]}
  - {to: 29.1.3, nodes: [28.5.2]}
iptables-downgrade:
  - warning
  - {to: 27.5.1, nodes: [28.0.0]}
  - {nodes: [27.5.1]}
  - {nodes: []}
containerd-open-files:
  - warning
  - {to: 28.5.2}
  - {ulimits: {nofile: 4096}}
  - {to: 29.0.0}
  - {daemon: {default-ulimits: {nofile: {Soft: 4096}}}}
armv6-packages:
  - warning
  - {to: 29.0.0, architecture: armv6l}
  - {to: 28.5.2}
  - {architecture: armv7l}
  - {nodes: []}
raft-snapshot-corruption:
  - warning
  - {to: 29.4.3, state_bytes: 5000000}
  - {to: 29.5.0}
  - {to: 29.0.4}
  - {state_bytes: 500000}
option-too-new:
  - error
  - {to: 28.5.2, daemon: {firewall-backend: iptables}}
  - {to: 29.0.0}
  - {daemon: {log-format: json}}
override-kernel-check-removed:
  - error
  - {to: 24.0.0, daemon: {storage-opts: [overlay2.override_kernel_check=true]}}
  - {to: 23.0.6}
  - {daemon: {storage-opts: [overlay2.size=1G]}}
storage-plugin-removed:
  - warning
  - {to: 27.0.1, daemon: {storage-driver: portworx/lcfs}}
  - {to: 26.1.5}
  - {daemon: {storage-driver: overlay2}}
  - {daemon: {storage-driver: ''}}
btrfs-zfs-opt-in:
  - warning
  - {to: 23.0.0, nodes: [20.10.24], info: {Name: m, Driver: btrfs}}
  - {nodes: [23.0.0]}
  - {info: {Name: m, Driver: overlay2}}
runtime-v1-removed:
  - error
  - {to: 23.0.0, daemon: {default-runtime: io.containerd.runtime.v1.linux}}
  - {to: 20.10.24}
  - {daemon: {default-runtime: runc}}
kata-exec:
  - warning
  - {to: 23.0.0, daemon: {default-runtime: kata}}
  - {to: 23.0.1}
  - {daemon: {default-runtime: runc}}
time-namespace-runtime:
  - warning
  - {to: 29.5.0, daemon: {runtimes: {sysbox-runc: {path: /usr/bin/sysbox-runc}}}}
  - {to: 29.4.3}
  - {daemon: {default-runtime: nvidia}}
  - {daemon: {default-runtime: kata, features: {time-namespaces: false}}}
fluentd-default-options:
  - error
  - {to: 28.0.0, daemon: {log-driver: fluentd, log-opts: {fluentd-async-connect: 'true'}}}
  - {to: 27.5.1}
  - {daemon: {log-driver: fluentd, log-opts: {fluentd-async: 'true'}}}
exec-opts-invalid:
  - error
  - {to: 28.0.0, daemon: {exec-opts: [native.cgroupdriver=systemd, native.umask=normal]}}
  - {to: 27.5.1}
  - {daemon: {exec-opts: [native.cgroupdriver=systemd]}}
  - {daemon: {exec-opts: []}}
dns-address-invalid:
  - error
  - {to: 25.0.0, daemon: {dns: [' 192.0.2.1']}}
  - {to: 24.0.9}
  - {daemon: {dns: [192.0.2.1]}}
diagnostic-port-invalid:
  - error
  - {to: 28.0.0, daemon: {network-diagnostic-port: 70000}}
  - {to: 27.5.1}
  - {daemon: {network-diagnostic-port: 2000}}
userland-proxy-path-invalid:
  - error
  - {to: 25.0.0, daemon: {userland-proxy-path: docker-proxy}}
  - {to: 24.0.9}
  - {daemon: {userland-proxy-path: /usr/bin/docker-proxy}}
  - {daemon: {}}
userland-proxy-outdated:
  - warning
  - {to: 28.0.0, daemon: {userland-proxy-path: /opt/docker-proxy}}
  - {to: 27.5.1}
  - {daemon: {userland-proxy-path: /usr/bin/docker-proxy}}
unauthenticated-tcp:
  - warning
  - {to: 26.0.0, daemon: {hosts: ['tcp://0.0.0.0:2375']}}
  - {to: 25.0.5}
  - {daemon: {hosts: ['tcp://0.0.0.0:2376'], tlsverify: true}}
  - {daemon: {hosts: ['fd://', 'tcp://127.0.0.1:2375']}}
nondistributable-artifacts:
  - warning
  - {to: 28.0.0, daemon: {allow-nondistributable-artifacts: [hub.example]}}
  - {to: 27.5.1}
  - {daemon: {allow-nondistributable-artifacts: []}}
ip6tables-default:
  - warning
  - {to: 27.0.1, daemon: {ipv6: true}}
  - {to: 26.1.5}
  - {daemon: {ipv6: true, ip6tables: true}}
iptables-off-bridge-filtering:
  - warning
  - {to: 27.2.1, daemon: {iptables: false}}
  - {to: 27.3.0}
  - {daemon: {iptables: false, ip6tables: false}}
userland-proxy-off-module:
  - warning
  - {to: 27.4.0, daemon: {userland-proxy: false}}
  - {to: 27.3.1}
  - {daemon: {userland-proxy: true}}
ipv6-option-ignored:
  - warning
  - {to: 25.0.2, daemon: {fixed-cidr-v6: 'fd00::/64'}}
  - {to: 25.0.3}
  - {daemon: {fixed-cidr-v6: 'fd00::/64', ipv6: true}}
large-mtu:
  - warning
  - {to: 25.0.2, daemon: {mtu: 9000}}
  - {to: 25.0.3}
  - {daemon: {mtu: 1450}}
address-pools-23:
  - warning
  - {to: 23.0.3, daemon: {default-address-pools: [{base: 10.8.0.0/16, size: 24}]}}
  - {to: 23.0.4}
  - {daemon: {default-address-pools: []}}
address-pools-reload:
  - warning
  - {to: 29.8.1, daemon: {default-address-pools: [{base: 10.8.0.0/16, size: 24}]}}
  - {to: 29.8.2}
  - {daemon: {}}
dns-reload:
  - warning
  - {to: 29.2.1, daemon: {dns: [192.0.2.1]}}
  - {to: 29.3.0}
  - {daemon: {dns: []}}
tmpfs-mode:
  - warning
  - {to: 28.5.2, volumes: [{type: tmpfs, target: /dev/shm}]}
  - {to: 28.5.1}
  - {to: 29.1.2}
  - {volumes: ['data:/data']}
tmpfs-sticky-bit:
  - warning
  - {to: 24.0.5, volumes: [{type: tmpfs, target: /tmp}]}
  - {to: 24.0.4}
  - {to: 24.0.7}
  - {volumes: [{type: tmpfs, target: /dev/shm}]}
relative-config-target:
  - warning
  - {to: 20.10.6, configs: [settings]}
  - {to: 20.10.7}
  - {configs: [{source: settings, target: /settings}]}
  - {configs: [], secrets: [key]}
reserved-engine-label:
  - warning
  - {to: 20.10.0, nodes: [19.03.15], daemon: {labels: [com.docker.zone=a]}}
  - {daemon: {labels: [zone=a]}}
  - {to: 19.03.15}
plugin-default-runtime:
  - warning
  - {to: 20.10.2, daemon: {default-runtime: nvidia}}
  - {to: 20.10.4}
  - {daemon: {default-runtime: runc}}
local-log-memory-default:
  - warning
  - {to: 20.10.12, daemon: {log-driver: local}}
  - {to: 20.10.13}
  - {daemon: {log-driver: journald}}
local-log-memory:
  - warning
  - {to: 20.10.12, logging: {driver: local}}
  - {to: 20.10.13}
  - {logging: {driver: journald}}
fluentd-async-hang:
  - warning
  - {to: 20.10.12, logging: {driver: fluentd, options: {fluentd-async-connect: 'true'}}}
  - {to: 20.10.13}
  - {logging: {driver: fluentd}}
awslogs-split-events:
  - warning
  - {to: 20.10.3, logging: {driver: awslogs, options: {mode: non-blocking}}}
  - {to: 20.10.4}
  - {logging: {driver: awslogs}}
memory-minimum:
  - warning
  - {to: 20.10.0, deploy: {resources: {limits: {memory: 4M}}}}
  - {deploy: {resources: {limits: {memory: 6M}}}}
  - {deploy: {}}
stack-options-applied:
  - warning
  - {to: 20.10.24, nodes: [19.03.15], cap_drop: [ALL]}
  - {cap_drop: []}
  - {nodes: [20.10.5]}
  - {nodes: []}
update-rollback-skipped:
  - warning
  - {to: 20.10.9, deploy: {update_config: {failure_action: rollback}}}
  - {to: 20.10.10}
  - {deploy: {}}
host-port-ipv6-unbound:
  - warning
  - {to: 20.10.5, ports: [{target: 80, published: 80, mode: host}]}
  - {to: 20.10.6}
  - {ports: ['80:80']}
host-port-ipv6-disabled:
  - warning
  - {to: 20.10.6, ports: [{target: 80, published: 80, mode: host}]}
  - {to: 20.10.7}
  - {ports: []}
stale-load-balancer-address:
  - warning
  - {to: 20.10.7}
  - {to: 20.10.8}
systemd-start-order:
  - warning
  - {to: 20.10.0}
  - {to: 20.10.1}
https-proxy-variable:
  - warning
  - {to: 20.10.8, nodes: [20.10.7]}
  - {nodes: [20.10.8]}
  - {nodes: []}
clone3-blocked:
  - warning
  - {to: 20.10.9}
  - {to: 20.10.10}
caprover-api:
  - error
  - {to: 29.0.0, image: caprover/caprover:1.14.0, volumes: ['/run/docker.sock:/s']}
  - {image: caprover/caprover:1.14.1}
  - {to: 29.3.0}
  - {daemon: {min-api-version: '1.24'}}
caprover-engine-too-old:
  - error
  - {to: 24.0.9, image: caprover/caprover:1.14.1, volumes: ['/run/docker.sock:/s']}
  - {image: caprover/caprover:1.14.0}
  - {to: 25.0.0}
swarmpit-api:
  - warning
  - {to: 29.9.0, image: 'swarmpit/swarmpit:1.9', volumes: ['/run/docker.sock:/s']}
  - {image: 'swarmpit/swarmpit:1.10'}
  - {environment: [SWARMPIT_DOCKER_API=1.44]}
  - {to: 28.5.2}
shepherd-api:
  - warning
  - {to: 29.0.0, image: containrrr/shepherd:v1.8.0}
  - {to: 29.3.0}
  - {image: containrrr/shepherd:v1.8.1}
caddy-docker-proxy-api:
  - warning
  - {to: 29.0.0, image: lucaslorentz/caddy-docker-proxy:2.8.10-alpine}
  - {to: 29.3.0}
  - {image: lucaslorentz/caddy-docker-proxy:2.9.1}
