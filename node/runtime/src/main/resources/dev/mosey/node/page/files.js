// The files that a job leaves behind: the last image as a picture, and all of them to download.
import { file, get } from "./api.js";
import { button, div, figcaption, figure, h, h2, img, li, p, section, small, span, time, ul } from "./html.js";
import { bytes, clock, count } from "./format.js";

const IMAGE = /\.(png|jpe?g|gif|webp|avif|bmp)$/i;
const IMAGE_BYTES_MOST = 32 * 1024 * 1024;
const TRIED_MOST = 3;
const SHOWN_MOST = 50;

const same = (one, other) => one && one.name === other.name && one.modified === other.modified;

/** What there is of them now. */
export class Files {
  all = [];
  notes = [];
  /** { name, modified, url } of the newest image that is whole. */
  image = null;

  async read(id) {
    const { items, notes = [] } = await get("/jobs/" + id + "/files");
    this.all = items;
    this.notes = notes;
    const images = items.filter(({ name, bytes: size }) => IMAGE.test(name) && size > 0 && size <= IMAGE_BYTES_MOST);
    for (const newest of images.slice(0, TRIED_MOST)) {
      if (same(this.image, newest) || await this.#show(id, newest)) { return; }
    }
  }

  /** Returns whether it could be: one that is still being written can't be decoded. */
  async #show(id, { name, modified }) {
    const url = URL.createObjectURL(await file(id, name));
    const picture = new Image();
    picture.src = url;
    try {
      await picture.decode();
      this.end();
      this.image = { name, modified, url };
      return true;
    } catch {
      URL.revokeObjectURL(url);
      return false;
    }
  }

  end() { if (this.image) { URL.revokeObjectURL(this.image.url); } }
}

/** The image stays the last one there, too; Escape leads back. */
const fill = ({ target }) => document.fullscreenElement ? document.exitFullscreen() : target.closest("figure").requestFullscreen();

export function saveAs(blob, name) {
  const url = URL.createObjectURL(blob);
  const link = document.createElement("a");
  Object.assign(link, { href: url, download: name.replace(/^.*\//, "") });
  link.click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

export const FileList = ({ id, files: { all, image, notes }, failed }) => all.length > 0 &&
  section({ class: "panel files", "aria-labelledby": "files" },
    h2({ id: "files" }, "Files ", span({ class: "quiet" }, count(all.length, "file"))),
    div({ class: "about" },
      image && figure(img({ src: image.url, alt: "Latest image written by the job: " + image.name }),
        figcaption(span({ class: "quiet" }, image.name + ", " + clock(image.modified)),
          button({ type: "button", onClick: fill }, "Full screen"))),
      ul(all.slice(0, SHOWN_MOST).map(({ name, bytes: size, modified }) => li({ key: name }, span({ class: "line" },
        button({ type: "button", class: "plain", "aria-label": "Download " + name,
          onClick: () => file(id, name).then((blob) => saveAs(blob, name)).catch(failed) }, name),
        small(bytes(size)), time({ dateTime: modified }, clock(modified))))))),
    all.length > SHOWN_MOST && p({ class: "quiet" }, "and " + (all.length - SHOWN_MOST) + " more (older)"),
    notes.map((note) => p({ class: "quiet" }, note)));
