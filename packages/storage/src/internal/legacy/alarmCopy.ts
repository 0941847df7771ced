/** The copy of a node's alarms that 0.6.0 reads after a rollback. It omits the sections that change routinely. */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Record(Schema.String, Schema.Unknown)))

const sectionsOf = (record: string) => {
  const all = Object.entries(Option.getOrElse(decode(record), () => ({})))
  return Object.fromEntries(all.filter(([name]) => !["events", "leaders", "replay", "slowEntry"].includes(name)))
}

/** Whether the node has an alarm, or snapshots that a peer's divergence has made suspect. */
const needsCopy = Schema.is(Schema.Union([
  Schema.Struct({ alarms: Schema.NonEmptyArray(Schema.Unknown) }),
  Schema.Struct({ suspectUpTo: Schema.Finite.check(Schema.isGreaterThan(0)) })
]))

/** Whitespace marks the copy, because 0.6.0 preserves unknown fields when it rewrites the file. */
const marker = "\t\n"

export const isCopy = (text: string): boolean => text.endsWith(marker)

/** An alarm that each start raises again, with a new time or message, must not change the copy. */
const essenceOf = (sections: unknown) =>
  JSON.stringify(sections, (key, value: unknown) => key === "since" || key === "message" ? undefined : value)

/** Returns the new copy of `record`, or undefined if nothing must be written. */
export const update = (copy: string | undefined, record: string): string | undefined => {
  const sections = sectionsOf(record)
  const isDue = copy === undefined ? needsCopy(sections) : essenceOf(sectionsOf(copy)) !== essenceOf(sections)
  return isDue ? JSON.stringify(sections) + marker : undefined
}
