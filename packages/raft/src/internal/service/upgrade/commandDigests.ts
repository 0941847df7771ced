/**
 * Command digests: a compact form of a node's commands and payload fields, for its peer metadata.
 *
 * The plain list of names (`commandCompatibility.ts`) is too long for a large service. It is also ambiguous if two
 * union members or tuple elements have a field with the same name. A command's digest is a hash of its name, followed
 * by a hash of each struct and field in its payload. Nodes compare a field only if its parent is a struct in both
 * versions. For example, digests report no difference if a record becomes a struct. A hash collision can hide a
 * difference between two versions, but equal versions never appear to differ.
 */
import { crc32 } from "../../../shared/Checksum.ts"
import * as Text from "../../../shared/Text.ts"
import { isObject } from "../../schema/ast/shape.ts"
import { type Field, type Presence, type Requirement, requirementOf, type Steps } from "./requiredFields.ts"

/** A node's commands, with their payload fields. */
type Commands = ReadonlyMap<string, { readonly fields?: ReadonlyArray<Field> }>

/**
 * Maps each command's hash to the hashes of its structs and fields. A set is empty if its hashes did not fit in the
 * peer metadata.
 */
export type Digests = ReadonlyMap<string, ReadonlySet<string>>

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

const hashOf = (value: unknown, length: number): string => {
  const crc = crc32(Text.encode(JSON.stringify(value)))
  return Array.from({ length }, (_, index) => alphabet.charAt((crc >>> (6 * index)) & 63)).join("")
}

const commandLength = 4
const fieldLength = 3

const ofCommand = (tag: string): string => hashOf(tag, commandLength)
const ofStruct = (steps: Steps): string => hashOf([steps, "struct"], fieldLength)
const ofField = (steps: Steps, presence: Presence): string => hashOf([steps, presence], fieldLength)

const hashesOf = (fields: ReadonlyArray<Field> = []): ReadonlySet<string> =>
  new Set(fields.map(({ presence, steps }) => presence === undefined ? ofStruct(steps) : ofField(steps, presence)))

/** Commands whose names have the same hash share one digest. */
const digestsOf = (commands: Iterable<readonly [string, { readonly fields?: ReadonlyArray<Field> }]>): Digests => {
  const digests = new Map<string, ReadonlySet<string>>()
  for (const [tag, { fields }] of commands) {
    const key = ofCommand(tag)
    digests.set(key, new Set([...digests.get(key) ?? [], ...hashesOf(fields)]))
  }
  return digests
}

const isBuiltIn = (tag: string): boolean => tag.startsWith("effect-raft/")

/**
 * Encodes the digests in at most `maxBytes`, or returns undefined if not even the commands fit. The remaining space
 * goes first to the fields of application commands, then to those of built-in commands.
 */
export const encode = (commands: Commands, maxBytes: number): string | undefined => {
  const digests = digestsOf([...commands].toSorted(([a], [b]) => Number(isBuiltIn(a)) - Number(isBuiltIn(b))))
  let free = maxBytes - digests.size * (commandLength + 1)
  if (free < 0) return undefined
  return Array.from(digests, ([command, hashes]) => {
    if (hashes.size * fieldLength > free) return command
    free -= hashes.size * fieldLength
    return command + [...hashes].join("")
  }).join(" ")
}

const fieldPattern = new RegExp(`.{${fieldLength}}`, "g")

export const decode = (text: string): Digests =>
  new Map(
    text.split(" ").filter((word) => word !== "").map((word) => [
      word.slice(0, commandLength),
      new Set(word.slice(commandLength).match(fieldPattern))
    ])
  )

/** Whether a payload has a field inside a member of a tagged union or an element of a tuple. */
export const hasAmbiguousNames = (commands: Commands): boolean =>
  [...commands.values()].some(({ fields = [] }) =>
    fields.some(({ steps }) => steps.some((step) => isObject(step) || typeof step === "number"))
  )

/** What a member does not support in one of this node's commands. */
export type Difference =
  | { readonly _tag: "LacksCommand" }
  | { readonly _tag: "LacksField"; readonly steps: Steps }
  | { readonly _tag: "RequiresField"; readonly requirement: Requirement }

export const differences = (digests: Digests, tag: string, fields: ReadonlyArray<Field> = []): Array<Difference> => {
  const hashes = digests.get(ofCommand(tag))
  if (hashes === undefined) return [{ _tag: "LacksCommand" }]
  return fields.flatMap(({ presence, steps }): ReadonlyArray<Difference> => {
    if (presence === undefined || !hashes.has(ofStruct(steps.slice(0, -1)))) return []
    const theirs = ([presence, "optional", "nullable", "required"] as const)
      .find((each) => hashes.has(ofField(steps, each)))
    if (theirs === undefined) return [{ _tag: "LacksField", steps }]
    return theirs === presence || theirs === "optional"
      ? []
      : [{ _tag: "RequiresField", requirement: requirementOf(steps, theirs) }]
  })
}

/** Whether a member has a command or field that this node does not. */
export const hasMore = (digests: Digests, commands: Commands): boolean => {
  const own = digestsOf(commands)
  return [...digests].some(([command, hashes]) => {
    const known = own.get(command)
    return known === undefined || [...hashes].some((hash) => !known.has(hash))
  })
}
