"""Training samples: patches of images without text, and lines of text to draw into them."""

import functools
import io
import random
import string
from collections.abc import Iterator
from pathlib import Path
from random import choice, randint, uniform

import numpy as np
import pydicom
from PIL import Image, ImageDraw, ImageFont
from scipy.ndimage import gaussian_filter, grey_dilation

SIDE = 64
CELL = 8
SHAPE = (SIDE, SIDE)
HANZI = bytes(b for r in range(0xB0, 0xD7) for c in range(0xA1, 0xFF) for b in (r, c)).decode("gbk")
PLAIN_HANZI = "王丁于马文小一三川山云平兰玉力卫刘李方明林田白江"
rng = np.random.default_rng(1)
load_font = functools.lru_cache(maxsize=None)(ImageFont.truetype)


def chance(probability: float) -> bool:
    return random.random() < probability


def log_uniform(low: float, high: float) -> float:
    return low * (high / low) ** random.random()


def noise(sigma: float | tuple[float, float] = 0) -> np.ndarray:
    field = gaussian_filter(rng.standard_normal(SHAPE, "f4"), sigma, truncate=2.5)
    return field / field.std()


def unit(patch: np.ndarray) -> np.ndarray:
    return ((patch - patch.min()) / max(np.ptp(patch), 1e-6)).astype("f4")


def planes(path: Path) -> Iterator[np.ndarray]:
    """The grey planes of a DICOM image or a photograph."""
    if path.suffix == ".dcm":
        yield pydicom.pixels.pixel_array(path, index=0)
    else:
        colours = np.asarray(Image.open(path).convert("RGB"))
        yield from [colours.mean(2)] * 3 + [np.ptp(colours, axis=2)]


def crop(plane: Image.Image) -> np.ndarray:
    scale = choice([1, 1, 1, 2, 2, 4, 8] if min(plane.size) > 300 else [1, 1, 1, 2, 2, 4])
    side = SIDE * scale
    left, top = (randint(*sorted((0, size - side))) for size in plane.size)
    patch = unit(np.asarray(plane.crop((left, top, left + side, top + side)).reduce(scale)))
    if chance(0.3):  # A narrow display window.
        low = uniform(0, 0.5)
        patch = patch.clip(low, low + uniform(0.1, 0.6))
    return patch


def speckle() -> np.ndarray:
    grain = (uniform(0.3, 1.2), uniform(0.6, 3.5))
    echo = np.hypot(noise(grain), noise(grain)) * np.exp(noise((uniform(1, 6), 8)) * uniform(0, 1))
    return unit((unit(echo) ** uniform(0.4, 1.3) - uniform(0, 0.3)).clip(0))


def graphics() -> np.ndarray:
    """Outlines, rulers, traces, callipers and colour bars."""
    scale = choice([1, 2])
    side = SIDE * scale
    image = Image.new("L", (side, side))
    pen = ImageDraw.Draw(image)
    for _ in range(randint(1, 3)):
        x, y, width = randint(0, side), randint(0, side), randint(1, 2 * scale)
        a, b = randint(3, side), randint(3, side)
        match randint(0, 6):
            case 0:
                shape = choice([pen.ellipse, pen.rectangle])
                shape((x - a, y - b, x + a, y + b), choice([None, randint(0, 255)]), 255, width)
            case 1:
                length, slope = randint(0, 4) * scale, choice([0, uniform(-1, 1)])
                for at in range(0, side, randint(4, 20) * scale):
                    pen.line((at, y + at * slope, at, y + at * slope + length), 255, width)
                pen.line((0, y, side * chance(0.4), y), 255, width)
            case 2:
                heights = rng.standard_t(2, side) * scale
                pen.line([(at, y + heights[at]) for at in range(0, side, 3 * scale)], 255, width)
            case 3:
                pen.line((x - 5, y, x + 5, y), 255, width)
                pen.line((x, y - 5, x, y + 5), 255, width)
            case 4:
                for at in range(0, side, randint(2, 16)):
                    pen.rectangle((x, at, x + a, side), choice([at * 255 // side, randint(0, 255)]))
            case _:
                turns = np.cumsum(rng.normal(0, uniform(0, 0.5), 30)) + uniform(0, 7)
                path = np.cumsum(np.exp(1j * turns)) * 3 * scale
                pen.line([(x + z.real, y + z.imag) for z in path], 255, randint(1, 4 * scale))
    return np.asarray(image.reduce(scale), "f4") / 255


def icons() -> np.ndarray:
    """A row of buttons with symbols."""
    image, side = Image.new("L", SHAPE), randint(10, 28)
    pen, left, top = ImageDraw.Draw(image), randint(0, 24), randint(0, SIDE - side)
    for x in range(left, SIDE, side + randint(1, 4))[: randint(1, 3)]:
        pen.rectangle((x, top, x + side - 1, top + side - 1), 255)
        corners = rng.integers(2, side - 2, (randint(3, 7), 2)) + (x, top)
        pen.polygon(corners.ravel().tolist(), 0)
    return gaussian_filter(np.asarray(image, "f4") / 255, uniform(0, 0.7))


def dithered(patch: np.ndarray) -> np.ndarray:
    """The brightness or saturation of a picture that is reduced to a few colours."""
    matrix = np.zeros((1, 1))
    for _ in range(randint(1, 3)):
        matrix = np.block([[4 * matrix, 4 * matrix + 2], [4 * matrix + 3, 4 * matrix + 1]])
    if chance(0.4):
        matrix = rng.permuted(matrix)
    offsets = np.tile(matrix / matrix.size, (SIDE // len(matrix),) * 2) * chance(0.9)
    patch = patch * log_uniform(0.1, 5) + noise() * log_uniform(0.01, 0.2)
    colours = [np.floor(patch + offsets + uniform(0, 3)) * uniform(1, 2) for _ in range(3)]
    return choice([np.mean, np.ptp])(colours, axis=0)


def background(sources: list[Image.Image]) -> np.ndarray:
    """A patch without text."""
    match randint(0, 21):
        case 0 | 1:
            patch = speckle()
        case 2 | 3 | 4:  # Colour flow, or a segmentation.
            field = noise((uniform(0.8, 3), uniform(0.8, 3))) + noise(7) * uniform(0, 1.5)
            field -= np.quantile(field, uniform(0.5, 0.97))
            ink = (uniform(0.2, 1) + field * uniform(0, 1)).clip(0, 1)
            patch = np.where(field > 0, ink, speckle() * choice([0, uniform(0, 1)]))
            patch = gaussian_filter(patch, choice([0, 0, 0.6]))
        case 5:  # Photon counts.
            patch = rng.poisson(unit(crop(choice(sources))) * log_uniform(0.1, 50))
        case 6:
            patch = choice([noise(uniform(0, 1.5)), rng.random(SHAPE), noise(9)])
            if chance(0.6):  # Masked, like a phase map.
                patch = (patch + choice([0, 3])) * (unit(crop(choice(sources))) > uniform(0.1, 0.6))
        case 7:
            patch = graphics()
        case 8:  # Test patterns and fringes.
            y, x = np.indices(SHAPE)
            ramp = x * log_uniform(0.005, 0.5) + y * choice([0, log_uniform(0.005, 0.5)])
            patch = ((ramp + noise(8) * choice([0, 0.5])) % 1 * choice([2, 8, 256])).astype(int)
        case 9:
            patch = dithered(unit(choice([crop(choice(sources)), noise(9)])))
        case 10:
            patch = icons() + crop(choice(sources)) * uniform(0, 1)
        case 11:  # Spongy bone and air cells.
            walls = np.abs(noise(uniform(1.2, 3))) < uniform(0.3, 0.8)
            bone = walls * (noise((uniform(3, 7), 9)) > uniform(0.3, 1.2))
            patch = gaussian_filter(bone * (1 + noise(2) / 6), uniform(0.6, 1.1))
        case 12:  # The noise of a magnitude image, which ends at the field of view.
            grain = (uniform(0.4, 1.8), uniform(0.1, 0.7))
            patch = np.hypot(noise(grain), noise(grain)) if chance(0.7) else speckle()
            patch[: randint(8, 36)] = 0
        case _:
            patch = crop(choice(sources))
    patch = unit(patch)
    if chance(0.1):
        patch += (uniform(0.8, 2) - patch) * graphics()
    if chance(0.15):
        patch += noise(uniform(0, 0.7)) * log_uniform(0.005, 0.1)
    return unit(patch)


def word(is_chinese: bool) -> str:
    if is_chinese and chance(0.85):
        return "".join(choice(PLAIN_HANZI if chance(0.3) else HANZI) for _ in range(randint(2, 4)))
    if chance(0.3):
        return "".join(random.choices(string.digits * 3 + "0011-/.:", k=randint(3, 10)))
    letters = "".join(random.choices(string.ascii_lowercase + "aeiilnor", k=randint(3, 8)))
    return choice([letters.upper(), letters.title()])


def render(text: str, font: Path, size: int) -> Image.Image:
    face = load_font(font, size, layout_engine=ImageFont.Layout.BASIC)
    image = Image.new("L", (size * (len(text) + 2) * 3 // 2, size * 2))
    pen = ImageDraw.Draw(image)
    pen.fontmode = "1" if size > 10 and chance(0.3) else "L"
    if chance(0.15):
        for at, letter in enumerate(text):
            pen.text((2 + at * size * (0.9 if text.isascii() else 1.3), 0), letter, 255, face)
    else:
        pen.text((2, 0), text, 255, face)
    return image.crop(image.getbbox())


def line(latin: list[Path], chinese: list[Path]) -> np.ndarray:
    """The opacity of a line of text, a line of dot-matrix glyphs, or a bar code."""
    if chance(0.02):
        bars = np.arange(1, 2 * randint(5, 14)) % 2
        widths = rng.integers(1, 5, len(bars)) if chance(0.6) else randint(2, 8)
        return np.tile(bars.repeat(widths), (randint(8, 22), 1)).astype("f4")
    if chance(0.04):
        rows, columns = choice([(5, 3), (7, 5)])
        glyphs = np.zeros((rows, randint(4, 10), columns + 1), "f4")
        for glyph in glyphs.swapaxes(0, 1):
            glyph[:, choice([0, columns // 2, columns - 1])] = 1
            for row in (0, rows // 2, rows - 1):
                glyph[row, : columns * chance(0.7)] = 1
                glyph[row : row + rows // 2, choice([0, columns - 1])] = 1
        return np.kron(glyphs.reshape(rows, -1), np.ones((randint(1, 3),) * 2, "f4"))
    is_chinese = chance(0.4)
    text = choice([" ", " ", ", ", "^"]).join(word(is_chinese) for _ in range(randint(1, 2)))
    if chance(0.3):  # A short name.
        text = text[:2] if not text[0].isascii() else f"{text[:2]} {text[-2:]}"
    scale = choice([1, 1, 2])
    size = round(log_uniform(10 if is_chinese else 8, choice([16, 32, 32])))
    image = render(text, choice(chinese if is_chinese else latin), size * scale).reduce(scale)
    if size < 15 and chance(0.1):
        image = image.resize((image.width * 2, image.height * 2), Image.Resampling.NEAREST)
    if chance(0.05):
        image = image.rotate(uniform(-8, 8), Image.Resampling.BILINEAR, expand=True)
    opacity = np.asarray(image, "f4") / 255
    return np.rot90(opacity[:: choice([1, -1])], randint(1, 3)) if chance(0.12) else opacity


def marker(latin: list[Path]) -> np.ndarray:
    """A single letter, such as the side marker of a radiograph. It is not to be covered."""
    return np.asarray(render(choice("LLLRRRAPHF+"), choice(latin), randint(8, 56)), "f4") / 255


def compose(patch: np.ndarray, lines: list[np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
    """Draws lines into a patch. Returns it with the share of each cell that they take."""
    patch = np.rot90(patch[:: choice([1, -1])], randint(0, 3)).astype("f4")
    if chance(0.2):
        patch = 1 - patch
    opacity, boxes = np.zeros((2, *SHAPE), "f4")
    top = randint(0, max(0, SIDE - sum(len(text) for text in lines)))
    for text in lines:
        width = text.shape[1]
        shown = min(width, 44)
        left = randint(shown - width, SIDE - shown)
        part = text[: SIDE - top, max(0, -left) : SIDE - left]
        place = np.s_[top : top + len(part), max(0, left) : max(0, left) + part.shape[1]]
        opacity[place], boxes[place] = part, 1
        top += len(part) + randint(2, 9)
        if top > SIDE - 10:
            break
    if lines:
        below = patch[boxes > 0]
        spread = below.std() + 0.02
        ink = below.mean() + spread * (1.5 + log_uniform(1.5, 30))
        if chance(0.35):  # No brighter than the anatomy nearby.
            ink = max(uniform(0.6, 1.2), below.mean() + 2.5 * spread, below.mean() + 0.3)
        elif chance(0.15):
            patch *= 0
        elif chance(0.12):  # An outline, or a box behind the text.
            patch *= 1 - grey_dilation(choice([opacity, boxes]), 3)
            ink = uniform(0.6, 1.5)
        patch += (ink - patch) * opacity
    if chance(0.08):
        patch = gaussian_filter(patch, uniform(0.4, 0.8))
    if chance(0.12):
        file = io.BytesIO()
        grey = Image.fromarray((unit(patch) * uniform(120, 255)).astype("u1"))
        grey.save(file, "JPEG", quality=randint(45, 95))
        patch = np.asarray(Image.open(file), "f4") / 255
    shares = boxes.reshape(SIDE // CELL, CELL, -1, CELL).mean((1, 3))
    return (-patch if chance(0.3) else patch), shares
