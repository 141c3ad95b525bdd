"""The settings of Sphinx."""

from etcd_component.manual import pages

project = html_title = "etcd with Pulumi"
extensions = ["myst_parser", "dev.site.links", "dev.site.navigation", "dev.site.search"]
root_doc = "README"
include_patterns = [*pages.GENERAL, "docs/**.md"]
exclude_patterns = [".*", "build", "**/node_modules"]

myst_heading_anchors = 6
smartquotes = False  # They would turn the -- of a flag into a dash.
highlight_language = "text"
suppress_warnings = ["misc.highlighting_failure"]  # Such a block is shown without colours.

html_theme = "furo"
html_static_path = ["static"]
html_css_files = ["manual.css"]
html_copy_source = html_show_copyright = html_use_index = False
templates_path = ["templates"]
html_additional_pages = {"search": "search.html"}
