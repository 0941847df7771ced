/**
 * The names of runners' processes.
 *
 * The cluster keeps the locks of a runner under the name of its process. The address is not enough: two machines may be
 * given the same one by mistake, and then both would run the same entities.
 */

/** A member of the cluster, and which start of it. Its disk serves one start at a time. */
export interface Home {
  readonly member: string
  readonly start: string
}

/** `home` is undefined in a process that is no member of the cluster. */
export const nameOf = (address: string, ticket: string, home: Home | undefined): string =>
  home === undefined ? `${address} ${ticket}` : `${address} ${ticket} ${home.start} ${home.member}`

/** Releases before these names have stored the address alone. */
export const addressOf = (name: string): string => name.split(" ", 1)[0] ?? name

/** Whether the process has ended for certain, because its member was started again for another process. */
export const hasEnded = (name: string, { member, start }: Home): boolean => {
  const [, , itsStart, ...itsMember] = name.split(" ")
  return itsStart !== undefined && itsStart !== start && itsMember.join(" ") === member
}
