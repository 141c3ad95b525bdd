"""`make docs`: write the generated files."""

from dev.reference.files import ROOT, generated

for file, text in generated().items():
    if not file.exists() or file.read_text(encoding="utf-8") != text:
        file.parent.mkdir(exist_ok=True)
        file.write_text(text, encoding="utf-8")
        print(f"Written: {file.relative_to(ROOT)}")
