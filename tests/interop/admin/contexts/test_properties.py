"""Properties files, compared with what java.util.Properties reads."""

from __future__ import annotations

import base64
import subprocess
from pathlib import Path

from logctl.common.files.properties import parse
from logctl.local.apache import java

SHOW_JAVA = """
import java.io.*;
import java.util.*;

public class Show {
    public static void main(String[] arguments) throws Exception {
        Properties read = new Properties();
        read.load(new InputStreamReader(System.in, "UTF-8"));
        Base64.Encoder plain = Base64.getEncoder();
        for (String name : read.stringPropertyNames())
            System.out.println(plain.encodeToString(name.getBytes("UTF-8")) + " "
                + plain.encodeToString(read.getProperty(name).getBytes("UTF-8")));
    }
}
"""
ODD_LINES = (
    "a\\=b = c\\\n\t d\nk\\\\=v\n!no\nx:y=z\n\\u0041\\n=\\\\u0041\nq\\uD83D\\uDE00=1\n"
    "  sp  \\  ace  =  e \\ \n\f f=g\n#c\\\nh=i\\\n\\\n  j\nlast"
)


def test_java_agrees_with_that(tmp_path: Path) -> None:
    source = tmp_path / "Show.java"
    source.write_text(SHOW_JAVA)
    done = subprocess.run([java(), source], input=ODD_LINES.encode(), capture_output=True, check=True)
    words = (line.split(" ") for line in done.stdout.decode().splitlines())
    theirs = {base64.b64decode(name).decode(): base64.b64decode(value).decode() for name, value in words}
    assert {pair.name: pair.value for pair in parse(ODD_LINES, "x")} == theirs
    assert len(theirs) == 9
