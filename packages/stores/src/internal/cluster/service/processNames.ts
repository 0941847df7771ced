/**
 * Process names for runners.
 *
 * Two machines may be misconfigured with the same address. If shard locks belonged to an address, both machines would
 * run the same entities. Locks therefore belong to a unique process name.
 */

/**
 * Distinguishes a member's current process from its earlier ones. Only one process at a time can use the member's disk.
 */
export interface MemberStart {
  readonly member: string
  readonly start: string
}

/** `memberStart` is undefined if the process is not a cluster member. */
export const nameOf = (address: string, processId: string, memberStart: MemberStart | undefined): string =>
  memberStart === undefined
    ? `${address} ${processId}`
    : `${address} ${processId} ${memberStart.start} ${memberStart.member}`

/** Extracts the runner address from a process name. In the data of older versions, the name is just the address. */
export const addressOf = (name: string): string => name.split(" ", 1)[0] ?? name

/** Whether the named process has certainly exited, because its member has since restarted in another process. */
export const hasExited = (name: string, { member, start }: MemberStart): boolean => {
  const [, , otherStart, ...otherMember] = name.split(" ")
  return otherStart !== undefined && otherStart !== start && otherMember.join(" ") === member
}
