# Three apps behind a proxy that only checks their health. Each variable gives them a defect that `isolate` misses.
name: faults

x-app: &app
  image: shop-base
  environment:
    NEEDS_SETTINGS: ${NEEDS_SETTINGS:-}  # it cannot start without the server in zone a
    RESOLVES: ${RESOLVES:-}              # it resolves a name for each request
    GOSSIPS: ${GOSSIPS:-}                # it keeps a connection to each instance
  depends_on: [settings]
  command:
    - python3
    - -c
    - |
      import http.server, os, socket, threading, time
      while os.environ["NEEDS_SETTINGS"]:
          try:
              socket.create_connection(("settings", 80), 1).close()
              break
          except OSError:
              pass
      def gossip(peer):
          while os.environ["GOSSIPS"]:
              try:
                  socket.create_connection((peer, 8000)).recv(1)
              except OSError:
                  time.sleep(0.2)
      for peer in "app1", "app2", "app3":
          threading.Thread(target=gossip, args=[peer]).start()
      class Page(http.server.BaseHTTPRequestHandler):
          protocol_version = "HTTP/1.1"
          disable_nagle_algorithm = True
          def do_GET(self):
              if os.environ["RESOLVES"] and self.path != "/health":
                  socket.gethostbyname("proxy")
              self.send_response(200)
              self.send_header("Content-Length", "30000")
              self.end_headers()
              self.wfile.write(bytes(30000))
          def log_message(self, *_):
              pass
      http.server.ThreadingHTTPServer(("", 8000), Page).serve_forever()

services:
  proxy:
    image: shop-base
    depends_on: [app1, app2, app3]
    command:
      - sh
      - -c
      - |
        cat >/tmp/haproxy.cfg <<END
        global
          maxconn 400
        listen app
          bind :80
          mode http
          timeout connect 500ms
          timeout server 3s
          timeout client 1m
          option redispatch
          option httpchk GET /health
          default-server check inter 1s fall 2 rise 2
          server app1 app1:8000
          server app2 app2:8000
          server app3 app3:8000
        END
        exec haproxy -f /tmp/haproxy.cfg
  app1: *app
  app2: *app
  app3: *app
  settings:
    image: shop-base
    command: httpd -f
    labels: { topology.kubernetes.io/zone: a }
