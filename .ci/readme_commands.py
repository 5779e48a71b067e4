"""Print the commands of a page's sh blocks, one per line, such that each exits with 0 if it behaves as the page says.

A trailing `# exit 1` gives the expected exit code; other comments are dropped. A python block that starts with
`# file: NAME` is written to that file in the current folder.
"""

import re
import sys
from pathlib import Path

page = Path(sys.argv[1]).read_text(encoding="utf-8")
for block, name in re.findall(r"^```python\n(# file: (\S+)\n.*?)^```$", page, re.MULTILINE | re.DOTALL):
    Path(name).write_text(block, encoding="utf-8")
for block in re.findall(r"^```sh\n(.*?)^```$", page, re.MULTILINE | re.DOTALL):
    for line in block.replace("\\\n", " ").splitlines():
        command = re.split(r"(?:^|\s)#", line)[0].strip()
        expected = re.search(r"#\s*exit (\d+)\s*$", line)
        if command:
            print(f"{command}; test $? -eq {expected[1]}" if expected else command)
