"""What scraping a node costs its signatures."""
import concurrent.futures
import http.client
import re
import threading

import tables
from speed import compared_row

SECONDS = 1
SCRAPES_PER_SECOND = 10


def start_watched(layers):
    """The cluster "one" with an HTTP port of its own; returns the address."""
    layers.environment("one")
    layers.stop("one")
    with open(layers.path("one", "a", "cratond.conf"), "a", encoding="utf-8") as file:
        file.write("[http]\nlisten = 0\n")
    layers.start("one", None)
    layers.run("one", "sign", 1, SECONDS)   # warms up
    with open(layers.path("one", "a", "log"), encoding="utf-8") as file:
        return re.findall(r"serving status and metrics address=(\S+)", file.read())[-1]


def scrape(address, done):
    connection = http.client.HTTPConnection(address)
    while not done.wait(1 / SCRAPES_PER_SECOND):
        connection.request("GET", "/metrics")
        if not connection.getresponse().read().endswith(b"# EOF\n"):
            raise SystemExit(f"bench: {address} serves no metrics")
    connection.close()


def measure_pair(layers, address, *words):
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as threads:
        scraper = threads.submit(scrape, address, done)
        try:
            scraped = layers.run("one", *words)
        finally:
            done.set()
        scraper.result()
    return scraped["per_second"], layers.run("one", *words)["per_second"]


def monitoring(layers, rounds):
    address = start_watched(layers)
    rows = [compared_row(title, [measure_pair(layers, address, what, threads, SECONDS) for _ in range(rounds)])
            for what, threads, title in (("sign", 1, "ECDSA P-256, 1 thread"), ("sign", 4, "ECDSA P-256, 4 threads"), ("hmac", 1, "HMAC-SHA256, 1 thread"))]
    return tables.table(["one local member", f"rate when scraped {SCRAPES_PER_SECOND} times a second / not scraped"], [[row[0], row[-1]] for row in rows])
