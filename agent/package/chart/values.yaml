# See docs/helm-chart.md. Installing or upgrading the chart injects no fault; only Jobs do.

# Required: the name under which you pushed the image that scripts/package builds.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# RBAC subjects that may inject faults, such as {kind: Group, name: sre}. Cluster administrators always may.
operators: []
# Other namespaces, in which operators and Jobs may read workloads, Services, events and the pods' logs: those of your
# own apps, of their ingress controllers and of faults on pods. Cluster administrators need no entry.
appNamespaces: []
# Lets operators and Jobs list the Services, volumes and pods of all namespaces, including the pods' `env`. Without it
# they cannot read the pods' tolerations, so every fault that lasts until a node is marked as lost needs the permission
# for evictions.
listAllPods: false
# Lets operators and Jobs create Jobs in `appNamespaces`, which clients in pods need. With that right, they can use any
# service account and Secret there.
clientPods: false
# By default, Helm creates the Secret zonequake-operator with a CA. To supply that Secret yourself, put its tls.crt here.
operatorCertificate: ""

agent:
  port: 7667
  # Allows killing, stopping and pausing pods. This makes the agents privileged, with the host's PIDs and cgroups.
  processFaults: false
  # The agents' configuration file; see `zonequake help agent`.
  config: |
    [limits]
    longest_fault = "1h"
    # The programs of the shipped systems.
    commands = [
      "/usr/bin/redis-cli",
      "/usr/share/zonequake/systems/clients/mongodb",
      "/usr/share/zonequake/systems/clients/mongodb-status",
      "/usr/share/zonequake/systems/clients/nats",
      "/usr/share/zonequake/systems/clients/rabbitmq",
    ]
  nodeSelector: {kubernetes.io/os: linux}
  # By default, the chart creates a class with which an agent preempts ordinary pods on a node that has no room for it.
  priorityClassName: ""
  resources:
    requests: {cpu: 20m, memory: 64Mi}

controller:
  # Each entry becomes the CronJob zonequake-NAME, which runs `zonequake ARGS`. Without a schedule it is suspended, and
  # `kubectl create job --from=cronjob/zonequake-NAME` starts it.
  jobs:
    detection:
      args: [run, kubernetes-detection]
      # schedule: "0 10 * * 2"
      # timeZone: Europe/Berlin
    # search:
    #   args: [explore, --cluster, etcd-3, --for, 30m]
    #   # Divides `explore` among the pods of an Indexed Job. On a real cluster, they run one after another.
    #   shards: 8
    #   # Gives each shard its own testbed in a privileged pod, one per node. The image must also contain the system.
    #   testbed: {image: registry.example/zonequake-etcd:1, parallelism: 4}
  # The files in the Jobs' working directory, by name. Without cluster.toml, each Job discovers the cluster first.
  files: {}
  results:
    # The volume for the SQLite database, such as {persistentVolumeClaim: {claimName: results}}.
    volume: {}
    # postgresql://USER@HOST/DATABASE, to which each Job pushes its runs. Set PGPASSWORD in `env`.
    postgresql: ""
  env: []
  nodeSelector: {kubernetes.io/os: linux}
  tolerations: []
  priorityClassName: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
