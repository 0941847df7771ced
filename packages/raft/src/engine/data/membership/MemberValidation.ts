/**
 * What is wrong with a member that a user names, before it gets into a log.
 *
 * Every node reads the membership at each start. A member that no message can name, or that everybody looks for on
 * their own machine, would be a fault of the whole cluster. Members that an earlier version has stored are not checked
 * again.
 */
import * as Schema from "effect/Schema"
import { Member } from "./Member.ts"

/** How many bytes of UTF-8 a message has for the name of a node. */
export const maxIdBytes = 255

/** How many bytes the metadata of one member may take as JSON. All nodes keep it in memory and in each membership. */
export const maxMetadataBytes = 4096

const maxAddressBytes = 1024

const bytesIn = (text: string): number => {
  let bytes = 0
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4
  }
  return bytes
}

const quote = (text: string): string => JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)

/** What is wrong with the name of a node; undefined if nothing is. */
export const ofId = (id: string): string | undefined => {
  if (id === "") return "a member has an empty id"
  if (bytesIn(id) > maxIdBytes) return `the id ${quote(id)} takes more than ${maxIdBytes} bytes`
  if (/\p{Cc}/u.test(id) || !id.isWellFormed()) return `the id ${quote(id)} contains characters that cannot be printed`
  return id.trim() === id ? undefined : `the id ${quote(id)} begins or ends with a space`
}

/** `host:port`, with an IPv6 host in brackets. */
const endpoint = /^(?:\[([^\]]*)\]|([^:/]*)):(\d+)$/

/** All ways to write the address that stands for every interface of a machine: `0.0.0.0`, `0`, `::`, `0x0`, `*`. */
const everyInterface = /^(?:\*|(?:::ffff:)?(?:0x0+|[0:.])+)$/i

/**
 * What is wrong with the address of a member; undefined if nothing is. Only the transport knows what an address means,
 * so this looks at `host:port` alone.
 */
export const ofAddress = (address: string): string | undefined => {
  if (bytesIn(address) > maxAddressBytes) {
    return `the address ${quote(address)} takes more than ${maxAddressBytes} bytes`
  }
  if (/\p{Cc}/u.test(address) || address.trim() !== address) {
    return `the address ${quote(address)} contains spaces or characters that cannot be printed`
  }
  const [, bracketed, plain, digits] = endpoint.exec(address) ?? []
  if (digits === undefined) return undefined
  const host = bracketed ?? plain ?? ""
  const port = Number(digits)
  if (host === "") return `the address ${address} has no host`
  if (port === 0 || port > 65_535) return `nobody can reach ${address}: a port is a number from 1 to 65535`
  return everyInterface.test(host)
    ? `${address} is an address to listen on, and leads each node to itself: name the address at which others reach the member`
    : undefined
}

const hasItsTypes: (member: unknown) => boolean = Schema.is(Member)

/** What is wrong with a member that a user names; undefined if nothing is. */
export const ofMember = (member: Member): string | undefined => {
  if (member.id === "") return "a member has an empty id"
  const { priority = 1 } = member
  if (!Number.isSafeInteger(priority) || priority < 0) {
    return `${member.id} has a priority that is not a whole number, 0 or more`
  }
  if (!hasItsTypes(member)) return `${member.id} has an attribute of the wrong type`
  const fault = ofId(member.id) ?? ofAddress(member.address)
  if (fault !== undefined) return fault
  return bytesIn(JSON.stringify(member.metadata ?? {})) > maxMetadataBytes
    ? `the metadata of ${member.id} take more than ${maxMetadataBytes} bytes`
    : undefined
}

/** What is wrong with members that a user names, among all members that the cluster is to have. */
export const ofMembers = (named: ReadonlyArray<Member>, all: ReadonlyArray<Member>): string | undefined => {
  for (const member of named) {
    const fault = ofMember(member)
    if (fault !== undefined) return fault
    // A transport without addresses, like the one in memory, may give all nodes the same.
    const twin = member.address.includes(":")
      ? all.find(({ address, id }) => id !== member.id && address === member.address)
      : undefined
    if (twin !== undefined) return `${member.id} and ${twin.id} have the same address, ${member.address}`
  }
  return undefined
}
