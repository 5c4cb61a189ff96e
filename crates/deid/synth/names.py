"""Renders src/dicom/names.pbm: names.py OUT FONT..., with four Latin and four Chinese fonts."""

import sys

from PIL import Image, ImageDraw, ImageFont

WIDTH, HEIGHT, SIZE = 256, 48, 40
LATIN = ["LI NA", "Novak, Ann", "BROOK^ADA", "Zhao Min", "J. Okafor", "HILL TOM"]
CHINESE = ["王伟", "张建国", "欧阳明月", "刘芳", "陈小红", "马文山"]

sheet = Image.new("1", (WIDTH, HEIGHT * 24), "white")
for row in range(24):
    name = (LATIN if row < 12 else CHINESE)[row % 6]
    font = ImageFont.truetype(sys.argv[2 + row // 3], SIZE)
    ImageDraw.Draw(sheet).text((4, HEIGHT * row + 38), name, "black", font, "ls")
sheet.save(sys.argv[1])
