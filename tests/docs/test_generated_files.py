"""What `make docs` writes as a whole is marked as generated."""

from dev.reference.files import ROOT, generated


def test_wholly_generated_files_are_marked():
    lines = (ROOT / ".gitattributes").read_text().splitlines()
    marked = {ROOT / line.split()[0][1:] for line in lines if line.endswith("linguist-generated")}
    partly = {ROOT / "Pulumi.yaml", *ROOT.glob("docs/**/*.md")}
    written = generated().keys()
    assert written & marked == written - partly
