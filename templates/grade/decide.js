// @ts-check
// Puts the instructor's decisions into the rows of points.csv, and saves that file. The rows come from `Form` in
// src/grade/corrections/form.rs.
"use strict";

/**
 * @typedef {object} Form
 * @property {string} separator
 * @property {string[][]} rows
 * @property {number} stored_rows
 * @property {number} points_column
 * @property {number | null} comment_column
 */

const page = /** @type {HTMLFormElement} */ (document.getElementById("decisions"));
/** @type {Form} */
const form = JSON.parse(page.dataset.form ?? "");
const decisions = /** @type {HTMLElement[]} */ ([...page.querySelectorAll(".decision")]);
/** @type {Set<HTMLElement>} */
const unsaved = new Set();

/** @type {(decision: HTMLElement, name: string) => HTMLInputElement} */
const input = (decision, name) => /** @type {HTMLInputElement} */ (decision.querySelector(`[name=${name}]`));

/** @param {HTMLElement} decision */
function show(decision) {
  const points = input(decision, "points").value;
  for (const button of decision.querySelectorAll("button")) {
    button.setAttribute("aria-pressed", String(button.value === points));
  }
  const besideTitle = decision.parentElement?.querySelector(":scope > summary output");
  if (besideTitle) {
    besideTitle.textContent = points && `→ ${points}`;
  }

  const note = /** @type {HTMLElement} */ (document.getElementById("unsaved"));
  note.hidden = unsaved.size === 0;
  /** @type {HTMLElement} */ (note.lastElementChild).textContent = String(unsaved.size);
}

/**
 * Only a decision that was changed is written, so that every other cell stays exactly as it is in the file.
 * @param {HTMLElement} decision
 */
function enter(decision) {
  const row = form.rows[Number(decision.dataset.row)];
  row[form.points_column] = input(decision, "points").value.trim();
  if (form.comment_column !== null) {
    row[form.comment_column] = input(decision, "comment").value;
  }
  unsaved.add(decision);
  show(decision);
}

/** @type {(cell: string | undefined) => string} */
function quoted(cell = "") {
  const needsQuotes = cell.includes(form.separator) || /["\r\n]/.test(cell);
  return needsQuotes ? `"${cell.replaceAll('"', '""')}"` : cell;
}

/** @param {Event} event */
function save(event) {
  event.preventDefault();
  const rows = form.rows.filter((row, place) => place < form.stored_rows || row[form.points_column]);
  const lines = rows.map(row => Array.from(row, cell => quoted(cell)).join(form.separator) + "\r\n");

  // Excel needs the byte order mark to read UTF-8.
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(["\ufeff", ...lines], {type: "text/csv"}));
  link.download = "points.csv";
  link.click();
  unsaved.clear();
  decisions.forEach(show);
}

for (const decision of decisions) {
  decision.addEventListener("input", () => enter(decision));
  for (const button of decision.querySelectorAll("button")) {
    button.addEventListener("click", () => {
      input(decision, "points").value = button.value;
      enter(decision);
    });
  }
  show(decision);
}
page.addEventListener("submit", save);
// The browser can point at a wrong entry only in an open group.
page.addEventListener("invalid", event => {
  for (let above = /** @type {HTMLElement | null} */ (event.target); above; above = above.parentElement) {
    if (above instanceof HTMLDetailsElement) {
      above.open = true;
    }
  }
}, true);
addEventListener("beforeunload", event => {
  if (unsaved.size > 0) {
    event.preventDefault();
  }
});
