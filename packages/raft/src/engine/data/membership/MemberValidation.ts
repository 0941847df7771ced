/**
 * Validates user-supplied members before they are written to the log.
 *
 * Every node reads the membership on each start, so one invalid member would break the whole cluster. Examples are an
 * ID that does not fit in a message, and a wildcard address. Members stored by older versions are not revalidated.
 */
import * as Schema from "effect/Schema"
import { Member } from "./Member.ts"

/** The maximum length of a node ID on the wire, in UTF-8 bytes. */
const maxIdBytes = 255

/** The maximum JSON size of a member's metadata. Every node holds a copy in each membership, in memory. */
const maxMetadataBytes = 4096

const maxAddressBytes = 1024

const utf8Length = (text: string): number => {
  let bytes = 0
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4
  }
  return bytes
}

const quote = (text: string): string => JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)

/** The validation error for a node ID, or `undefined` if it is valid. */
const ofId = (id: string): string | undefined => {
  if (id === "") return "a member has an empty id"
  if (utf8Length(id) > maxIdBytes) return `the id ${quote(id)} is longer than ${maxIdBytes} bytes`
  if (/\p{Cc}/u.test(id) || !id.isWellFormed()) return `the id ${quote(id)} contains unprintable characters`
  return id.trim() === id ? undefined : `the id ${quote(id)} starts or ends with whitespace`
}

/** `host:port`, with an IPv6 host in brackets. */
const endpoint = /^(?:\[([^\]]*)\]|([^:/]*)):(\d+)$/

/** Matches every spelling of the wildcard address: `0.0.0.0`, `0`, `::`, `0x0`, `*`. */
const wildcardHost = /^(?:\*|(?:::ffff:)?(?:0x0+|[0:.])+)$/i

/**
 * The validation error for an address, or `undefined` if it is valid. Addresses are transport-specific, so only
 * the `host:port` form is checked in detail.
 */
const ofAddress = (address: string): string | undefined => {
  if (utf8Length(address) > maxAddressBytes) {
    return `the address ${quote(address)} is longer than ${maxAddressBytes} bytes`
  }
  if (/\p{Cc}/u.test(address) || address.trim() !== address) {
    return `the address ${quote(address)} contains spaces or unprintable characters`
  }
  const [, bracketed, plain, digits] = endpoint.exec(address) ?? []
  if (digits === undefined) return undefined
  const host = bracketed ?? plain ?? ""
  const port = Number(digits)
  if (host === "") return `the address ${address} has no host`
  if (port === 0 || port > 65_535) return `the address ${address} has an invalid port: use a number from 1 to 65535`
  return wildcardHost.test(host)
    ? `${address} is a wildcard listen address: use the address at which other nodes reach the member`
    : undefined
}

const matchesSchema: (member: unknown) => boolean = Schema.is(Member)

/** The validation error for a member, or `undefined` if it is valid. */
const ofMember = (member: Member): string | undefined => {
  if (member.id === "") return "a member has an empty id"
  const { priority = 1 } = member
  if (!Number.isSafeInteger(priority) || priority < 0) {
    return `${member.id} has a priority that is not a non-negative integer`
  }
  if (!matchesSchema(member)) return `${member.id} has an attribute of the wrong type`
  const error = ofId(member.id) ?? ofAddress(member.address)
  if (error !== undefined) return error
  return utf8Length(JSON.stringify(member.metadata ?? {})) > maxMetadataBytes
    ? `the metadata of ${member.id} is larger than ${maxMetadataBytes} bytes`
    : undefined
}

/** Validates the new or changed members (`named`) against `all` resulting members. Returns the first error. */
export const ofMembers = (named: ReadonlyArray<Member>, all: ReadonlyArray<Member>): string | undefined => {
  for (const member of named) {
    const error = ofMember(member)
    if (error !== undefined) return error
    // Check for duplicates only if the address has a colon. The in-memory transport may give all nodes one address.
    const duplicate = member.address.includes(":")
      ? all.find(({ address, id }) => id !== member.id && address === member.address)
      : undefined
    if (duplicate !== undefined) return `${member.id} and ${duplicate.id} have the same address, ${member.address}`
  }
  return undefined
}
