"""The public Python names are those that the user docs show, and the classes of their arguments."""

import inspect
import re

import etcd_component
from etcd_component import testing
from etcd_component.manual.pages import ROOT

MODULES = {module.__name__: module for module in (etcd_component, testing)}
FILES = [ROOT / "README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob("examples/*/*.py")]
TEXT = "\n".join(file.read_text() for file in FILES if file.parent.name != "contributing")
IMPORTED = {
    (module, name)
    for module, names in re.findall(r"from (etcd_component\S*) import (\([^)]*\)|.*)", TEXT)
    for name in re.findall(r"\w+", names)
}
PUBLIC = {(path, name) for path, module in MODULES.items() for name in module.__all__}


def test_the_user_docs_import_only_public_names():
    assert ("etcd_component", "EtcdCluster") in IMPORTED
    assert not IMPORTED - PUBLIC


def test_each_public_name_is_shown_or_is_the_class_of_an_argument():
    shown = {name for _, name in IMPORTED} | set(re.findall(r"`(\w+)[`(]", TEXT))
    annotations = [
        parameter.annotation
        for path, name in PUBLIC
        for parameter in inspect.signature(getattr(MODULES[path], name)).parameters.values()
    ]
    argument_classes = set(re.findall(r"\w+Args\b", str(annotations)))
    assert {name for _, name in PUBLIC} - shown - argument_classes == set()
