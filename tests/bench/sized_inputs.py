"""Makes inputs of any size for the benchmark of the commands."""

import contextlib
import json
import threading
import urllib.parse
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ZONES = "abc"
type Json = dict[str, object]


def address(network: int, host: int) -> str:
    """Return one of 62,500 addresses in a network."""
    return f"10.{network}.{host // 250}.{host % 250 + 1}"


def write_cluster(file: Path, nodes: int) -> None:
    """Write a cluster of hosts in three zones, with one service."""
    text = 'name = "large"\n[[region]]\nname = "local"\n'
    for number, zone in enumerate(ZONES, start=1):
        text += f'[[region.zone]]\nname = "{zone}"\n'
        for host in range(nodes // len(ZONES)):
            text += f'[[region.zone.node]]\nname = "{zone}{host}"\nroles = ["agent"]\n'
            text += f'addresses = ["{address(number, host)}"]\nagent = "{address(number, host)}:7667"\n'
    file.write_text(f'{text}[[service]]\nname = "shop"\nhttp = "http://{address(1, 0)}:8080/"\n')


def write_project(file: Path, containers: int) -> None:
    """Write a Compose file whose services have three replicas each."""
    service = {"image": "shop-base", "deploy": {"replicas": 3}}
    file.write_text(json.dumps({"services": {f"app{i}": service for i in range(containers // 3)}}))


def write_recording(file: Path, requests: int) -> None:
    """Write a browser's recording, in which each page is followed by 99 images."""

    def entry(i: int) -> Json:
        is_page = i % 100 == 0
        content = {"mimeType": "text/html" if is_page else "image/png", "text": f"<p>item {i}</p>" * 2000}
        url = f"http://shop.test/page/{i}" if is_page else f"http://shop.test/images/{i}.png"
        return {"request": {"method": "GET", "url": url, "headers": []},
                "response": {"status": 200, "headers": [], "content": content}}

    file.write_text(json.dumps({"log": {"version": "1.2", "entries": [entry(i) for i in range(requests)]}}))


def objects_of_namespace(nodes: int, deployments: int) -> dict[str, list[Json]]:
    """Return the objects of a cluster by their resource. Each Deployment has a Service, and a pod in each zone."""

    def metadata(name: str, **more: object) -> Json:
        return {"name": name, "uid": name, "resourceVersion": "1", **more}

    def owner(kind: str, name: str) -> list[Json]:
        return [{"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": name, "controller": True}]

    ready = [{"type": "Ready", "status": "True"}]
    lists: dict[str, list[Json]] = {name: [] for name in ("nodes", "deployments", "replicasets", "services", "pods")}
    lists["namespaces"] = [{"metadata": metadata("shop")}]
    for i in range(nodes):
        lists["nodes"].append({
            "metadata": metadata(f"node{i}", labels={"topology.kubernetes.io/zone": ZONES[i % len(ZONES)]}),
            "status": {"allocatable": {"cpu": "32", "memory": "128Gi", "pods": "110"}, "conditions": ready,
                       "addresses": [{"type": "InternalIP", "address": address(1, i)}]},
        })
    for i in range(deployments):
        name, labels = f"app{i}", {"app": f"app{i}"}
        spec = {"containers": [{"name": "main", "image": name, "resources": {"requests": {"cpu": "250m"}}}]}
        replicas = {"spec": {"replicas": len(ZONES), "selector": {"matchLabels": labels},
                             "template": {"metadata": {"labels": labels}, "spec": spec}}}
        lists["deployments"].append({"metadata": metadata(name, namespace="shop"), **replicas})
        owned = metadata(f"{name}-1", namespace="shop", ownerReferences=owner("Deployment", name))
        lists["replicasets"].append({"metadata": owned, **replicas})
        lists["services"].append({"metadata": metadata(name, namespace="shop"),
                                  "spec": {"selector": labels, "clusterIP": address(96, i), "ports": [{"port": 80}]}})
        lists["pods"] += [{
            "metadata": metadata(f"{name}-1-{pod}", namespace="shop", labels=labels,
                                 ownerReferences=owner("ReplicaSet", f"{name}-1")),
            "spec": {**spec, "nodeName": f"node{pod % nodes}"},
            "status": {"phase": "Running", "podIP": address(244, pod), "conditions": ready},
        } for pod in range(len(ZONES) * i, len(ZONES) * (i + 1))]
    return lists


@contextlib.contextmanager
def kubernetes_api(nodes: int, deployments: int) -> Iterator[str]:
    """Serve such a cluster on loopback, and yield the URL. The lists are encoded in advance, as they are not timed."""
    bodies = {name: json.dumps({"metadata": {"resourceVersion": "1"}, "items": items}).encode()
              for name, items in {**objects_of_namespace(nodes, deployments), "": []}.items()}
    bodies["version"] = b'{"major": "1", "minor": "34", "gitVersion": "v1.34.0"}'

    class Api(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            folder, _, resource = urllib.parse.urlsplit(self.path).path.rpartition("/")
            is_elsewhere = "/namespaces/" in folder and not folder.endswith("/shop")
            body = bodies.get("" if is_elsewhere else resource, bodies[""])
            self.send_response_only(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Api) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
