"""What sudo's I/O log on a node has recorded."""

from dev.driver.secrets import secret_patterns
from dev.nodes.inspection import shell

RULE = "admin ALL=(ALL) NOPASSWD: ALL"


def take_log(lab, number):
    """Return the text in the compressed files of sudo's log, and delete them."""
    unpack = "find /var/log/sudo-io -type f -exec zcat -f {} ';' | tr -cd '\\n -~'"
    return shell(lab, number, f"mkdir -p /var/log/sudo-io; {unpack}; rm -r /var/log/sudo-io")


def logged(lab, project, number):
    """Return the secrets in sudo's log, and delete the log. A refused update stores none."""
    text = take_log(lab, number)
    return {each for each in (*secret_patterns(project.secrets), "PRIVATE KEY") if each in text}
