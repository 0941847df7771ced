/** The path of a migration step, such as `events.activity:Sold.fee`. Its syntax is part of the API; see `Migration`. */

export type Segment =
  | { readonly _tag: "Field"; readonly name: string }
  /** Every value of a record. */
  | { readonly _tag: "Values" }
  /** The members of a union whose `field` has this value. */
  | { readonly _tag: "Variant"; readonly field: string; readonly value: string }

export type Path = ReadonlyArray<Segment>

export const field = (name: string): Segment => ({ _tag: "Field", name })

const escape = (name: string): string => name.replaceAll(/[.:*=\\]/g, "\\$&")

const unescape = (text: string): string => text.replaceAll(/\\(.)/gs, "$1")

const word = String.raw`(?:\\.|[^.:=\\])+`

export const parse = (text: string): Path => {
  const pattern = new RegExp(String.raw`\.(${word})|:(?:(${word})=)?(${word})`, "gsy")
  const input = text.startsWith(":") ? text : `.${text}`
  const matches = [...input.matchAll(pattern)]
  if (matches.map(([whole]) => whole).join("") !== input) {
    throw new TypeError(
      `${
        JSON.stringify(text)
      } is not a path like "listings.title". In a field's name, put a backslash before . : * = and \\`
    )
  }
  return matches.map(([, name, tag = "_tag", value = ""]): Segment => {
    if (name === undefined) return { _tag: "Variant", field: unescape(tag), value: unescape(value) }
    return name === "*" ? { _tag: "Values" } : field(unescape(name))
  })
}

const printSegment = (segment: Segment): string => {
  switch (segment._tag) {
    case "Field":
      return `.${escape(segment.name)}`
    case "Values":
      return ".*"
    case "Variant":
      return `:${segment.field === "_tag" ? "" : `${escape(segment.field)}=`}${escape(segment.value)}`
  }
}

export const print = (path: Path): string => path.map(printSegment).join("").replace(/^\./, "")
