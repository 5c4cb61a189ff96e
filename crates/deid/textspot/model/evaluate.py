"""Measures the detector on real images: evaluate.py MEDVEIL FOLDER COUNT. See README.md."""

import random
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path

import numpy as np
import pydicom
from PIL import Image, ImageDraw, ImageFont

NAMES = {
    "latin": ["WU LEI", "Garcia, Maria", "TURNER^PAUL", "Chen Jing", "Emily Wright", "O'NEIL J"],
    "chinese": ["赵敏", "孙志强", "司马文静", "周丽华", "吴刚", "黄晓东"],
}
SIZES = [12, 14, 16, 20, 24, 32, 48]
PLAN = """plan = { name = "pixels", version = 1, release-model = "controlled" }
dicom = { retain = ["uids"], clean = ["pixel-data"] }
"""


def draw(pixels: np.ndarray, name: str, font: ImageFont.FreeTypeFont) -> tuple[np.ndarray, ...]:
    """Draws a name anywhere in the image's highest value, or its lowest on a bright background."""
    mask = Image.new("L", pixels.shape[::-1])
    _, _, width, height = font.getbbox(name)
    corner = random.randint(0, max(0, mask.width - width)), random.randint(0, mask.height - height)
    ImageDraw.Draw(mask).text(corner, name, 255, font)
    opacity, grey = np.asarray(mask, "f4") / 255, pixels.astype("f4")
    is_bright = grey[opacity > 0].mean() > grey.min() + 0.6 * np.ptp(grey)
    grey += ((grey.min() if is_bright else grey.max()) - grey) * opacity
    return grey.astype(pixels.dtype), np.flatnonzero(opacity > 0.3)


def evaluate(program: str, folder: Path, count: int, work: Path) -> None:
    images = [pydicom.dcmread(path) for path in sorted((folder / "images").iterdir())]
    sources = [(image, image.pixel_array) for image in images]
    (work / "in").mkdir()
    (work / "plan.toml").write_text(PLAN)
    cases = {}
    for number in range(count):
        image, pixels = sources[number % len(sources)]
        script, size = random.choice(list(NAMES)), random.choice(SIZES)
        font = ImageFont.truetype(random.choice(sorted((folder / script).iterdir())), size)
        pixels, ink = draw(pixels, random.choice(NAMES[script]), font)
        image.set_pixel_data(pixels, image.PhotometricInterpretation, 8 * pixels.itemsize)
        image.pop("BurnedInAnnotation", None)
        image.save_as(work / "in" / f"{number}.dcm")
        cases[image.SOPInstanceUID] = ink, ["all", script, f"{size} px", image.Modality]
    arguments = [work / "in", "--plan", work / "plan.toml", "--out", work / "out", "--threads", "1"]
    subprocess.run([program, "deid", *arguments], check=True, capture_output=True)
    total = Counter(group for _, groups in cases.values() for group in groups)
    caught, erased = Counter(), Counter()
    for image in map(pydicom.dcmread, (work / "out").rglob("*.dcm")):
        if "BurnedInAnnotation" in image:
            ink, groups = cases[image.SOPInstanceUID]
            caught.update(groups)
            if np.ptp(image.pixel_array.flat[ink]) == 0:
                erased.update(groups)
    for group, names in sorted(total.items()):
        print(f"{group}: {caught[group]}/{names} caught, {erased[group]} fully covered")


if __name__ == "__main__":
    random.seed(1)
    with tempfile.TemporaryDirectory() as scratch:
        evaluate(sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), Path(scratch))
