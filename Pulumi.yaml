name: etcd
description: etcd clusters on plain Linux machines
runtime:
  name: python
  options:
    toolchain: uv
    virtualenv: .venv
stackConfigDir: stacks
requiredPulumiVersion: ">=3.219.0"

# Every setting of a stack. The engine demands a value for each key that is declared, so what need
# not be set has an empty one, which means: what the site file says (environment variable
# ETCD_SITE), else the default named here. For the same reason numbers and yes/no are declared as
# text. Their types are checked, with everything else, before anything is touched.
#
# Set what is marked secret with `pulumi config set --secret`. It is not declared so, because the
# engine would then refuse the empty value.
config:
  inventory:
    type: object
    default: {}
    description: >-
      The inventory. Each group whose hosts have an etcd_seq is a cluster.
  inventoryFile:
    type: string
    default: ""
    description: >-
      Path of an inventory in YAML, instead of inventory. Required for large inventories, from about
      1,000 hosts: Linux passes at most 128 KiB of settings to the program.
  varsFolders:
    type: string
    default: ""
    description: >-
      Read group_vars and host_vars beside the inventoryFile. Set it to false if they are only for
      other programs. Default: true.
  secrets:
    type: object
    default: {}
    description: >-
      Secrets of an inventoryFile, by the name of their cluster.
  etcd_monitor:
    type: object
    default: {}
    description: >-
      The monitor of all clusters of the stack. Default: no monitor.
  etcd_runbook_url:
    type: string
    default: ""
    description: >-
      Address of your copy of docs/alerts.md, to which all alerts link, with the version that you
      run. Default: docs/alerts.md.
  sshTransport:
    type: string
    default: ""
    description: >-
      The SSH client. builtin is that of Pulumi's plugin. openssh is each person's own ssh, with its
      proxies, certificates and ssh-agent, and keeps private keys out of the state. Default:
      builtin.
  sshUser:
    type: string
    default: ""
    description: >-
      Login name on the nodes. ansible_user overrides it. Without it, each person may have their
      own. Default: User of ~/.ssh/config, else root.
  sshPort:
    type: string
    default: ""
    description: >-
      Port of SSH. ansible_port overrides it. Default: Port of ~/.ssh/config, else 22.
  sshPrivateKeyFile:
    type: string
    default: ""
    description: >-
      Path of the private key. ansible_ssh_private_key_file overrides it. Default: as ssh: the keys
      of ssh-agent, else a file.
  sshPrivateKey:
    type: string
    default: ""
    description: >-
      Secret: the private key itself, instead of sshPrivateKeyFile.
  sshPrivateKeyPassphrase:
    type: string
    default: ""
    description: >-
      Secret: passphrase of the private key.
  sshSudo:
    type: string
    default: ""
    description: >-
      Run commands with sudo. ansible_become overrides it. Default: true, unless the login is root.
  sshBastion:
    type: string
    default: ""
    description: >-
      Bastion for all connections. Default: ProxyJump of ~/.ssh/config.
  sshBastionPrivateKeyFile:
    type: string
    default: ""
    description: >-
      Path of the private key for the bastion. Default: the nodes' key.
  sshKnownHostsFile:
    type: string
    default: ""
    description: >-
      File with the host keys of nodes and bastion. Default: UserKnownHostsFile of ~/.ssh/config,
      else ~/.ssh/known_hosts; and the system's.
  sshHostKeyChecking:
    type: string
    default: ""
    description: >-
      Check host keys. false trusts any machine that answers, and every run warns about it. Default:
      true.
  sshTrustOnFirstUse:
    type: string
    default: ""
    description: >-
      Accept the host key of a machine that is not known yet, and pin it in the state. Like
      OpenSSH's accept-new. Default: false.
  sshBootTimeout:
    type: string
    default: ""
    description: >-
      How long an update waits for new machines. Default: 0 for an inventory, 5m for arguments.
  drift:
    type: string
    default: ""
    description: >-
      Report drift in previews. With false, a preview still checks that the SSH servers answer.
      Default: true.
  archiveUrl:
    type: string
    default: ""
    description: >-
      etcd_archive_url of all clusters that do not set it. Default: etcd's releases on GitHub.
  checksumsFile:
    type: string
    default: ""
    description: >-
      Path of a file like a release's SHA256SUMS, added to the checksums in the project.
  etcd_root_password:
    type: string
    default: ""
    description: >-
      Secret: etcd_root_password of all clusters that do not set it. Default: generated, 32
      characters.
  etcd_ca_cert:
    type: string
    default: ""
    description: >-
      etcd_ca_cert of all clusters that do not set it. Default: a generated CA.
  etcd_ca_key:
    type: string
    default: ""
    description: >-
      Secret: etcd_ca_key of all clusters that do not set it. Default: a generated CA.
