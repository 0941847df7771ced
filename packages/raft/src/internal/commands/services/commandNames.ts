/** Translates the names of typed commands between two orders of services. Only the first service has no prefix. */
import * as Text from "../../../shared/Text.ts"
import { isTypedInLog } from "../changes/typedCommands.ts"

/** The tags of the commands, by service ID. A service that this node does not run has none. */
export type Tags = ReadonlyMap<string, ReadonlyArray<string>>

export type Rename = (name: string) => string

export const prefixOf = (id: string, first: string): string => id === first ? "" : `${id}/`

/** Returns a function that finds the service of a name. One ID may be a prefix of another. */
export const serviceIn = (tags: Tags, first: string): (name: string) => string => {
  const known = new Map([...tags].flatMap(([id, own]) => own.map((tag) => [prefixOf(id, first) + tag, id])))
  const later = [...tags.keys()].filter((id) => id !== first).sort((one, other) => other.length - one.length)
  return (name) => known.get(name) ?? later.find((id) => name.startsWith(`${id}/`)) ?? first
}

/** `from` and `to` are the first services of the two orders. */
export const between = (tags: Tags, from: string, to: string): Rename => {
  const serviceOf = serviceIn(tags, from)
  return (name) => {
    const id = serviceOf(name)
    return prefixOf(id, to) + name.slice(prefixOf(id, from).length)
  }
}

const head = /^(\s*\[\s*)("(?:[^"\\]|\\.)*")/

/** Splits a command at its name. Returns undefined for a command of a part, and for invalid UTF-8 or JSON. */
export const split = (command: Uint8Array | string) => {
  try {
    const text = typeof command === "string" ? command : isTypedInLog(command) ? Text.decode(command) : ""
    const [both = "", before = "", json] = head.exec(text) ?? []
    return json === undefined ? undefined : { before, name: String(JSON.parse(json)), after: text.slice(both.length) }
  } catch {
    return undefined
  }
}

export type Translate = <Command extends Uint8Array | string>(command: Command) => Command | Uint8Array

/** Renames encoded commands, and leaves their payloads as they are. */
export const translator = (rename: Rename): Translate => (command) => {
  const found = split(command)
  return found === undefined ? command : Text.encode(found.before + JSON.stringify(rename(found.name)) + found.after)
}
