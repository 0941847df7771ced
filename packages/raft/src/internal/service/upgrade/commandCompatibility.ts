/**
 * Refuses a command that a member does not know, while the nodes of a cluster run two releases of a service.
 *
 * In the log, such a command would make each node of the earlier release wait for the next one (`strictDecoder.ts`). So
 * each node tells the others its commands and their fields, as an attribute. It is no promise: a member that this node
 * has not met counts as knowing everything, and so does one without room for the attribute. It waits if it does not.
 *
 * Fields have the names of the JSON. Earlier versions of this library know only the names in the code. So nodes tell
 * both, with a mark, and compare a field that has two names only with members that have the mark.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Text from "../../../shared/Text.ts"
import type { CommandCheck, Obstacle, OtherMember } from "../../../StateMachine.ts"
import { messageOf } from "../../primitives/defects.ts"
import { type Codecs, parse, Unsupported } from "../codec/codecs.ts"
import { fieldsOf, nameOf as nameOfField, type Path, uses } from "./payloadFields.ts"

/** The fields of a payload. */
export interface Fields {
  readonly inJson: ReadonlyArray<Path>
  /** The names in the code, as earlier versions of this library find them. */
  readonly inCode: ReadonlyArray<string>
}

/** The commands of a node, with the fields of their payloads. */
export type Commands = ReadonlyMap<string, Fields>

/** What a member has told of its commands. Null stands for all fields: there was no room for their names. */
type Told = Readonly<Record<string, ReadonlyArray<string> | null>>

/** Something that a member does not know: a field of a command, or the whole command. */
interface Gap {
  readonly tag: string
  readonly field: Path
  readonly member: string
  /** The member has its services in another order. */
  readonly isMistaken?: boolean
}

const attribute = "effect-raft/commands"

/** Says that the fields have their names of the JSON, too. */
const mark = ["effect-raft/fields", "json"] as const

/**
 * How many characters the commands and the user's own attributes may have together. Transports carry 4 KiB of
 * attributes.
 */
const maxSize = 2048

const ToldText = Schema.fromJsonString(Schema.Record(Schema.String, Schema.NullOr(Schema.Array(Schema.String))))
const encode = Schema.encodeSync(ToldText)
const decode = Schema.decodeUnknownOption(ToldText)

export const commandsOf = (
  commands: Readonly<Record<string, { readonly payload: Schema.Codec<unknown, unknown> }>>
): Commands =>
  new Map(
    Object.entries(commands).map(([tag, { payload }]) => [tag, {
      inJson: fieldsOf(Schema.toEncoded(Schema.toCodecJson(payload)).ast, []),
      inCode: fieldsOf(payload.ast).map(nameOfField)
    }])
  )

const namesOf = ({ inCode, inJson }: Fields): ReadonlyArray<string> => [
  ...new Set([...inJson.map(nameOfField), ...inCode])
]

/**
 * Adds the commands to the attributes of a node: with their fields, without them, or not at all, whatever there is room
 * for.
 */
export const withCommands = (
  commands: Commands,
  attributes: Readonly<Record<string, string>> = {}
): Readonly<Record<string, string>> => {
  const taken = Object.entries(attributes).reduce((sum, [key, value]) => sum + key.length + value.length, 0)
  const tell = (of: (fields: Fields) => ReadonlyArray<string> | null) =>
    encode(Object.fromEntries([...commands].map(([tag, fields]) => [tag, of(fields)])))
  const told = [tell(namesOf), tell(() => null)].find((text) => taken + text.length <= maxSize)
  return told === undefined ? attributes : { ...attributes, [attribute]: told, [mark[0]]: mark[1] }
}

export interface Options {
  /** The service whose commands have no prefix. */
  readonly first: string
  readonly commands: Commands
  readonly codecs: Pick<Codecs, "acceptPayload">
  /** Names a command in sentences. */
  readonly nameOf: (tag: string) => string
}

/** A member, with what it has told of its commands. */
interface Member {
  readonly id: string
  readonly told: Told
  /** Whether it tells the names that the fields have in the JSON. */
  readonly tellsJson: boolean
}

const memberOf = ({ attributes, id }: OtherMember): ReadonlyArray<Member> =>
  Option.match(decode(attributes[attribute]), {
    onNone: () => [],
    onSome: (told) => [{ id, told, tellsJson: attributes[mark[0]] === mark[1] }]
  })

/**
 * Finds what a member does not know of this node's commands. Commands of the first service have no prefix. If the
 * member has commands with the prefix of that service, its services are in another order. Then it knows none of the
 * commands.
 */
const gapsOf = ({ id: member, tellsJson, told }: Member, { commands, first }: Options): ReadonlyArray<Gap> => {
  const isMistaken = Object.keys(told).some((tag) => tag.startsWith(`${first}/`))
  return [...commands].flatMap(([tag, { inCode, inJson }]): ReadonlyArray<Gap> => {
    if (isMistaken || !Object.hasOwn(told, tag)) return [{ tag, field: [], member, isMistaken }]
    const known = told[tag]
    const isLacking = (name: string) => known?.includes(name) === false && (tellsJson || inCode.includes(name))
    return inJson.filter((field) => isLacking(nameOfField(field))).map((field) => ({ tag, field, member }))
  })
}

/** Whether a member has something that this node does not know. */
const knowsMore = ({ told }: Member, { commands }: Options): boolean =>
  Object.entries(told).some(([tag, fields]) => {
    const own = commands.get(tag)
    const known = own && namesOf(own)
    return known === undefined || fields?.every((field) => known.includes(field)) === false
  })

const sentenceOf = ({ field, isMistaken, member, tag }: Gap, { first, nameOf }: Options): string => {
  const what = field.length === 0 ? nameOf(tag) : `the field ${nameOfField(field)} of ${nameOf(tag)}`
  return isMistaken === true
    ? `${what} is refused, because ${member} names ${first} behind another service. It must stay the first`
    : `${what} is refused until ${member} runs a release of the service that has it`
}

export const make = (options: Options, others: ReadonlyArray<OtherMember>): CommandCheck => {
  const all = others.flatMap(memberOf)
  const gaps = all.flatMap((member) => gapsOf(member, options))
  const obstacle = (command: Uint8Array | string): Obstacle | undefined => {
    try {
      const [tag, json] = parse(typeof command === "string" ? command : Text.decode(command))
      options.codecs.acceptPayload(tag, json)
      const gap = gaps.find((each) => each.tag === tag && uses(json, each.field))
      return gap && { reason: sentenceOf(gap, options) }
    } catch (error) {
      return { reason: messageOf(error), isFinal: !(error instanceof Unsupported) }
    }
  }
  return { isUniform: gaps.length === 0 && !all.some((member) => knowsMore(member, options)), obstacle }
}
