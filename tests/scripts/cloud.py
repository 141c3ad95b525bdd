"""As much of Pulumi Cloud's API as `pulumi stack` needs, on loopback. The user is ada."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Cloud(ThreadingHTTPServer):
    """Its stacks are empty, and named by organization, project and stack."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.stacks, self.exported, self.default_organization = set(), [], "ada"

    def answer(self, path, body):
        match path:
            case ["user"]:
                return {"githubLogin": "ada", "organizations": [{"githubLogin": "acme"}]}
            case ["user", "organizations", "default"]:
                return {"gitHubLogin": self.default_organization}
            case ["user", "stacks"]:
                return {"stacks": [*map(_described, self.stacks)]}
            case ["stacks", organization, project] if body:
                self.stacks.add(f"{organization}/{project}/{json.loads(body)['stackName']}")
                return {}
            case ["stacks", *name] if "/".join(name) in self.stacks:
                return _described("/".join(name))
            case ["stacks", *name, "export"]:
                self.exported.append("/".join(name))
                return {"version": 3, "deployment": {}}
        return None


def _described(stack):
    return dict(zip(("orgName", "projectName", "stackName"), stack.split("/"), strict=True))


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        answer = self.server.answer(self.path.partition("?")[0].split("/")[2:], body)
        self.send_response(404 if answer is None else 200)
        self.end_headers()
        self.wfile.write(json.dumps({"code": 404} if answer is None else answer).encode())

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass
