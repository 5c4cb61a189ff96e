"""Trains the text detector: train.py FOLDER STEPS RATE OUT [START]. See README.md."""

import random
import sys
from pathlib import Path

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from PIL import Image
from scipy.ndimage import maximum_filter, minimum_filter
from scipy.special import expit

import samples
from samples import CELL, SIDE, rng

# Kernel, stride, leading padding, inputs and outputs, as in src/network.rs.
LAYERS = [
    (1, 1, 0, 16, 16),
    (3, 2, 1, 16, 32),
    (3, 2, 0, 32, 32),
    (3, 1, 1, 32, 32),
    (3, 1, 1, 32, 16),
    (1, 1, 0, 16, 1),
]
BATCH = 16
BACKGROUNDS = 40_000
LINES = 16_000


def features(patches: np.ndarray) -> np.ndarray:
    """Windows of 4 by 4 pixels, scaled to the range of the nine cells around them."""
    rows = patches.reshape(len(patches), -1, CELL, SIDE)
    cells = (len(patches), SIDE // CELL, SIDE // CELL, CELL)
    low = minimum_filter(rows.min(2).reshape(cells).min(3), (1, 3, 3))
    high = maximum_filter(rows.max(2).reshape(cells).max(3), (1, 3, 3))
    low, high = (bound.repeat(4, 1).repeat(4, 2) for bound in (low, high))
    padded = np.pad(patches, ((0, 0), (1, 1), (1, 1)), "edge")
    windows = np.stack([padded[:, y : y + SIDE : 2, x : x + SIDE : 2] for y, x in np.ndindex(4, 4)])
    windows -= (low + high) / 2
    windows *= 2 / np.maximum(high - low, 1e-3)
    return np.moveaxis(windows, 0, 3)


def matrices(weights: np.ndarray) -> list[np.ndarray]:
    """A view for each layer, with a row for each input and a last row of biases."""
    sizes = [(kernel**2 * inputs + 1) * outputs for kernel, _, _, inputs, outputs in LAYERS]
    parts = np.split(weights, np.cumsum(sizes)[:-1])
    return [part.reshape(-1, layer[-1]) for part, layer in zip(parts, LAYERS)]


def forward(weights: np.ndarray, values: np.ndarray) -> tuple[np.ndarray, list]:
    tape = []
    for (kernel, stride, pad, inputs, outputs), matrix in zip(LAYERS, matrices(weights)):
        count, side = values.shape[:2]
        windows = values
        if kernel > 1:
            padded = np.zeros((count, side + 2, side + 2, inputs), "f4")
            padded[:, pad : pad + side, pad : pad + side] = values
            windows = sliding_window_view(padded, (3, 3, inputs), (1, 2, 3))[:, ::stride, ::stride]
        windows = windows.reshape(-1, len(matrix) - 1)
        tape.append((values, windows))
        values = (windows @ matrix[:-1]).reshape(count, side // stride, side // stride, outputs)
        values += matrix[-1]
        if outputs > 1:
            np.maximum(values, 0, out=values)
    return values[..., 0], tape


def backward(weights: np.ndarray, tape: list, error: np.ndarray) -> np.ndarray:
    gradient = np.zeros_like(weights)
    for layer, matrix, out in reversed(list(zip(LAYERS, matrices(weights), matrices(gradient)))):
        (kernel, stride, pad, inputs, outputs), (values, windows) = layer, tape.pop()
        error = error.reshape(-1, outputs)
        out[:-1], out[-1] = windows.T @ error, np.ones(len(error), "f4") @ error
        if tape:
            count, side = values.shape[:2]
            padded = np.zeros((count, side + 2, side + 2, inputs), "f4")
            taps = matrix[:-1].reshape(kernel, kernel, inputs, outputs)
            for y, x in np.ndindex(kernel, kernel):
                target = padded[:, y : y + side : stride, x : x + side : stride]
                target += (error @ taps[y, x].T).reshape(target.shape)
            error = padded[:, pad : pad + side, pad : pad + side] * (values > 0)
    return gradient


def initial_weights() -> np.ndarray:
    shapes = [(kernel**2 * inputs + 1, outputs) for kernel, _, _, inputs, outputs in LAYERS]
    layers = [rng.normal(0, (2 / shape[0]) ** 0.5, shape) for shape in shapes]
    layers[0][:-1] -= layers[0][:-1].mean(0)
    return np.concatenate([layer.ravel() for layer in layers]).astype("f4")


def train(folder: Path, steps: int, peak_rate: float, out: Path, weights: np.ndarray) -> None:
    images, latin, chinese = (
        sorted((folder / name).iterdir()) for name in ("images", "latin", "chinese")
    )
    planes = (plane.astype("f4") for path in images for plane in samples.planes(path))
    sources = [Image.fromarray(samples.unit(plane)) for plane in planes if np.ptp(plane) > 0]
    backgrounds = [samples.background(sources) for _ in range(BACKGROUNDS)]
    lines = [samples.line(latin, chinese) for _ in range(LINES)]
    markers = [samples.marker(latin) for _ in range(600)]
    hard = [0]  # Backgrounds that were mistaken for text are shown again.
    mean, variance = np.zeros((2, len(weights)), "f4")
    loss = 0.0
    for step in range(1, steps + 1):
        chosen = [*rng.integers(BACKGROUNDS, size=BATCH - 3), *random.choices(hard[-3000:], k=3)]
        drawn = [random.choices(lines, k=random.choice([1, 1, 1, 2, 3])) for _ in range(8)]
        drawn += [[random.choice(markers)]] + [[]] * (BATCH - 9)
        pairs = [samples.compose(backgrounds[at], text) for at, text in zip(chosen, drawn)]
        patches, shares = (np.stack(part) for part in zip(*pairs))
        shares[8] = 0
        logits, tape = forward(weights, features(patches))
        hard += [chosen[at] for at in range(9, BATCH - 1) if logits[at].max() > -1.5]
        # Cells at the edge of a line do not count, and false alarms in clean patches count more.
        is_text = shares >= 0.35
        importance = (is_text | (shares == 0)).astype("f4")
        importance[8:] *= 2
        # A short name matters as much as a long one.
        cells = is_text.sum((1, 2), keepdims=True)
        importance *= np.where(is_text, (10 / (cells + 1)).clip(1, 2.5), 1)
        error = (expit(logits.clip(-20, 20)) - is_text) * importance
        gradient = backward(weights, tape, error / error.size)
        gradient /= max(1, 2 * np.linalg.norm(gradient))
        # AdamW, with a short warm-up and linear decay.
        mean += 0.1 * (gradient - mean)
        variance += 0.01 * (gradient**2 + 1e-16 - variance)
        rate = peak_rate * min(step / 200, 1 - step / steps)
        weights -= rate * (mean / np.sqrt(variance) + 0.02 * weights)
        loss += float(np.abs(error).mean())
        if step % 1000 == 0 or step == steps:
            print(f"step {step}: mean error {loss / 1000:.4f}", flush=True)
            weights.astype("<f4").tofile(out)
            loss = 0.0


if __name__ == "__main__":
    random.seed(1)
    start = np.fromfile(sys.argv[5], "<f4") if len(sys.argv) > 5 else initial_weights()
    train(Path(sys.argv[1]), int(sys.argv[2]), float(sys.argv[3]), Path(sys.argv[4]), start)
