/** JSON that is already serialized. A writer that knows this class copies the text, and any other parses it first. */
export class JsonText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }

  toJSON(): unknown {
    return JSON.parse(this.text)
  }
}

/** Like `JSON.stringify`. */
export const textOf = (json: unknown): string | undefined => json instanceof JsonText ? json.text : JSON.stringify(json)
