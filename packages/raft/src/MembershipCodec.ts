/**
 * The encoding of a membership in log entries, snapshots, backups and messages.
 *
 * It is JSON, because memberships are small and rare, and people who look into a log can read it. A membership with a
 * format has one more object around it, which programs that cannot read that format refuse:
 *
 *     {"members":[…],"voters":[…],"outgoing":[…],"departing":[…],"promoting":[…]}
 *     {"format":1,"origin":…,"electionTimeout":…,"membership":{"members":[…],…}}
 *
 * @since 0.1.0
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Member } from "./engine/data/membership/Member.ts"
import type { Membership as Described } from "./engine/data/membership/Membership.ts"
import * as Text from "./shared/Text.ts"

const Ids = Schema.Array(Schema.NonEmptyString)
const Members = Schema.Array(Member)

const Plain = Schema.Struct({
  members: Members,
  voters: Ids,
  outgoing: Ids,
  departing: Members,
  promoting: Ids,
  replacement: Schema.optionalKey(Schema.Struct({ members: Ids, voters: Ids })),
  lastChange: Schema.optionalKey(Schema.Natural)
})

/** Nodes use 0 and 1 for clusters without an origin. */
const smallestOrigin = 2

const WithFormat = Schema.Struct({
  format: Schema.Literal(1),
  origin: Schema.optionalKey(
    Schema.Int.check(Schema.isBetween({ minimum: smallestOrigin, maximum: Number.MAX_SAFE_INTEGER }))
  ),
  electionTimeout: Schema.optionalKey(Schema.Finite.check(Schema.isGreaterThan(0))),
  membership: Plain
})

const Payload = Schema.fromJsonString(Schema.Union([WithFormat, Plain]))

/**
 * Checks that the parts of a membership fit together: no node is named twice, and every voter is a member. Someone must
 * vote, unless the membership is empty.
 *
 * @category guards
 * @since 0.1.0
 */
export const isSound = ({ departing, members, outgoing, promoting, replacement, voters }: Described): boolean => {
  const isOnce = (ids: ReadonlyArray<string>) => new Set(ids).size === ids.length
  const present = members.map((member) => member.id)
  const reachable = [...present, ...departing.map((member) => member.id)]
  return (voters.length > 0 || reachable.length === 0)
    && isOnce(reachable) && isOnce(voters) && isOnce(outgoing) && isOnce(promoting)
    && voters.every((id) => present.includes(id)) && promoting.every((id) => present.includes(id))
    && outgoing.every((id) => reachable.includes(id))
    && (replacement === undefined || (replacement.members.every((id) => present.includes(id))
      && replacement.voters.length > 0 && replacement.voters.every((id) => replacement.members.includes(id))))
}

const { electionTimeout, format, origin } = WithFormat.fields

/**
 * A membership as one object, for programs that tell each other of it.
 *
 * @category schemas
 * @since 0.1.0
 */
export const Membership: Schema.Codec<Described> = Schema.Struct({
  ...Plain.fields,
  format: Schema.optionalKey(format),
  origin,
  electionTimeout
}).check(Schema.makeFilter(isSound))

const encodePlain = Schema.encodeSync(Schema.fromJsonString(Plain))
const encodeWithFormat = Schema.encodeUnknownSync(Schema.fromJsonString(WithFormat))
const decodePayload = Schema.decodeUnknownOption(Payload)

/**
 * Encodes a membership. Throws if it has a format that this version does not know.
 *
 * @category conversions
 * @since 0.1.0
 */
export const encode = ({ electionTimeout, format, origin, ...membership }: Described): Uint8Array => {
  if (format === undefined) return Text.encode(encodePlain(membership))
  const agreed = {
    ...(origin !== undefined && { origin }),
    ...(electionTimeout !== undefined && { electionTimeout })
  }
  return Text.encode(encodeWithFormat({ format, ...agreed, membership }))
}

/**
 * Decodes a membership. Returns undefined if the bytes are not one that this version can read.
 *
 * @category conversions
 * @since 0.1.0
 */
export const decode = (bytes: Uint8Array): Described | undefined => {
  try {
    const payload = Option.getOrUndefined(decodePayload(Text.decode(bytes)))
    if (payload === undefined) return undefined
    const { membership, ...cluster } = "membership" in payload ? payload : { membership: payload }
    return isSound(membership) ? { ...membership, ...cluster } : undefined
  } catch {
    return undefined
  }
}
