"""A dump without its closing line is unfinished, and files that merely resemble one are not."""

import bz2
import gzip
import io
import lzma
import random
import tarfile
from compression import zstd

import pytest

from swarmdrill._internal.commands.verify.drill import dumps

ROWS = b"INSERT INTO `orders` VALUES (1,'-- Dump completed');\n" * 100
MARIADB = b"/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19  Distrib 10.11.19-MariaDB\n--\n" + ROWS
MYSQL = b"-- MySQL dump 10.13  Distrib 8.4.3, for Linux (x86_64)\n--\n" + ROWS
MYSQL_END = b"\n-- Dump completed on 2027-01-04 15:22:16\n"
POSTGRES = b"--\n-- PostgreSQL database dump\n--\n\n" + ROWS
POSTGRES_END = b"--\n-- PostgreSQL database dump complete\n--\n\n\\unrestrict key\n"
CLUSTER = b"--\n-- PostgreSQL database cluster dump\n--\n\n" + POSTGRES + POSTGRES_END
CLUSTER_END = b"--\n-- PostgreSQL database cluster dump complete\n--\n"
DUMPS = {
    "MariaDB": (MARIADB, MYSQL_END),
    "MySQL": (MYSQL, MYSQL_END),
    "--skip-dump-date": (MYSQL, b"\n-- Dump completed\n"),
    "after a warning": (b"mysqldump: [Warning] A password is insecure.\n" + MYSQL, MYSQL_END),
    "pg_dump": (POSTGRES, POSTGRES_END),
    "pg_dumpall": (CLUSTER, CLUSTER_END),
    "through a terminal": (CLUSTER.replace(b"\n", b"\r\n"), CLUSTER_END.replace(b"\n", b"\r\n")),
    "second of two": (MYSQL + MYSQL_END + MYSQL, MYSQL_END),
}


@pytest.fixture
def is_unfinished(tmp_path):
    def check(content):
        (tmp_path / "dump").write_bytes(content)
        return dumps.is_unfinished_dump(tmp_path / "dump")

    return check


@pytest.mark.parametrize("pack", [bytes, gzip.compress, bz2.compress, lzma.compress, zstd.compress])
@pytest.mark.parametrize(("body", "ending"), DUMPS.values(), ids=DUMPS)
def test_dump_needs_its_closing_line(is_unfinished, pack, body, ending):
    assert is_unfinished(pack(body))
    assert not is_unfinished(pack(body + ending))


@pytest.mark.parametrize("size", [1, 7, 64, 65])
def test_each_marker_counts_once_wherever_a_chunk_ends(is_unfinished, monkeypatch, size):
    monkeypatch.setattr(dumps, "_CHUNK_BYTES", size)
    assert is_unfinished(CLUSTER)
    assert not is_unfinished(CLUSTER + CLUSTER_END)


def test_whole_dump_does_not_hide_an_earlier_cut_one_in_the_same_file(is_unfinished):
    assert is_unfinished(MYSQL + MYSQL + MYSQL_END)


SESSION = b"\n/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;\n"
SESSION_END = b"/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;\n"
LOCK, UNLOCK = b"LOCK TABLES `orders` WRITE;\n", b"UNLOCK TABLES;\n"
NO_KEYS, KEYS = b"/*!40000 ALTER TABLE `orders` DISABLE KEYS */;\n", b"/*!40000 ALTER TABLE `orders` ENABLE KEYS */;\n"


@pytest.mark.parametrize("size", [7, 1 << 20])
@pytest.mark.parametrize(("first", "last"), [(MARIADB[:110], MYSQL_END), (b"", b"")], ids=["default", "no comments"])
@pytest.mark.parametrize(
    ("start", "end"),
    [(LOCK + NO_KEYS, KEYS + UNLOCK), (NO_KEYS, KEYS), (LOCK, UNLOCK)],
    ids=["default", "--skip-add-locks", "--skip-disable-keys"],
)
def test_forced_dump_that_lost_its_connection_is_unfinished(is_unfinished, monkeypatch, size, first, last, start, end):
    """`mariadb-dump --force` goes on to its last lines, also after an error that ends only one table."""
    monkeypatch.setattr(dumps, "_CHUNK_BYTES", size)
    head, tail, table = first + SESSION, SESSION_END + last, start + ROWS + end
    assert not is_unfinished(head + table + table + tail)
    assert is_unfinished(head + table + start + ROWS + tail)
    assert is_unfinished(head + start + ROWS + table + tail)
    assert is_unfinished(head + table)


def test_data_only_dump_of_mariadb_11_need_not_restore_unique_checks(is_unfinished):
    head = MARIADB[:110] + b"\n/*!40014 SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0 */;" + SESSION
    table = LOCK + NO_KEYS + ROWS + KEYS + UNLOCK
    assert not is_unfinished(head + table + SESSION_END + MYSQL_END)
    assert is_unfinished(head + table)


@pytest.mark.parametrize("pack", [bytes, gzip.compress, zstd.compress])
def test_row_may_quote_the_opening_of_a_dump(is_unfinished, pack):
    row = b"INSERT INTO public.pastes (body) VALUES ('It doesn''t load:\n--\n-- PostgreSQL database dump\n--');\n"
    assert not is_unfinished(pack(POSTGRES + row + POSTGRES_END))
    assert is_unfinished(pack(POSTGRES + row))


def test_statements_may_follow_the_closing_line(is_unfinished):
    assert not is_unfinished(MYSQL + MYSQL_END + ROWS * 300)


def test_truncated_compressed_dump_is_unfinished(is_unfinished):
    packed = gzip.compress(MYSQL + random.Random(1).randbytes(50_000).hex().encode() + MYSQL_END)
    assert is_unfinished(packed[:-1000])


@pytest.mark.parametrize("content", [ROWS, b"PGDMP\x01\x0e\x00" + POSTGRES, b"\x1f\x8bnot gzip", b""])
def test_other_files_are_not_judged(is_unfinished, content):
    assert not is_unfinished(content)


def test_tar_archive_of_dumps_is_not_judged(is_unfinished):
    content, header = io.BytesIO(), tarfile.TarInfo("old.sql")
    header.size = len(POSTGRES)
    with tarfile.open(fileobj=content, mode="w", format=tarfile.GNU_FORMAT) as archive:
        archive.addfile(header, io.BytesIO(POSTGRES))
    assert not is_unfinished(content.getvalue())
