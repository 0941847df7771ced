/**
 * Process names for runners.
 *
 * Locks are owned by a process name rather than an address. If two machines were misconfigured with the same address,
 * both would otherwise run the same entities.
 */

/** Identifies a member's process across restarts. Only one process at a time can use the member's disk. */
export interface MemberStart {
  readonly member: string
  readonly start: string
}

/** `memberStart` is undefined if the process is not a cluster member. */
export const nameOf = (address: string, processId: string, memberStart: MemberStart | undefined): string =>
  memberStart === undefined
    ? `${address} ${processId}`
    : `${address} ${processId} ${memberStart.start} ${memberStart.member}`

/** Older versions stored only the address as the name. */
export const addressOf = (name: string): string => name.split(" ", 1)[0] ?? name

/** Whether the named process has certainly exited, because its member has since restarted in another process. */
export const hasExited = (name: string, { member, start }: MemberStart): boolean => {
  const [, , otherStart, ...otherMember] = name.split(" ")
  return otherStart !== undefined && otherStart !== start && otherMember.join(" ") === member
}
