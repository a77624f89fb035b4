# Configuration of a cluster's agent. Keys are the flags of 'hanse agent'; see docs/reference/configuration.md.
#
# To join, get a token from 'hanse token create cluster NAME', write HANSE_TOKEN=TOKEN to agent.env in this directory (mode 0600), and run
#   systemctl enable --now hanse-agent

# cluster: eu
# region: eu
