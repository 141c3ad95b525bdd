"""An invisible character in a secret is called by its name."""

import pytest

from etcd_component.inventory.schema import backup_values
from etcd_component.inventory.values import age_keys, proxy, rbac, word
from etcd_component.model.errors import InvalidValue

READERS = [rbac.password, proxy.login, age_keys.read_passphrase, word, backup_values.command]
NAMES = {
    "\u00a0": "no-break space",
    "\u200b": "zero width space",
    "\u00ad": "soft hyphen",
    "\t": "a tab",
    "\n": "a line break",
    "\x1b": "non-printable",
}


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("character", NAMES)
def test_the_error_names_the_character_and_nothing_else_of_the_secret(read, character):
    with pytest.raises(InvalidValue) as raised:
        read(f"hunter2:abcdefghijkl{character}hunter2")
    said = raised.value.problem + raised.value.fix
    assert [name for name in NAMES.values() if name in said] == [NAMES[character]]
    assert "hunter2" not in said
