/** Parses the `--cluster` member list: `n1=host:port,n2=host:port`, with optional whitespace. */
import * as Address from "@effect-raft/transport/Address"
import { Result } from "effect"
import * as MemberList from "effect-raft/MemberList"
import { Buffer } from "node:buffer"
import type { Member } from "./Node.ts"

type Parsed<A> = Result.Result<A, string>

/** The wire protocol cannot carry longer names. */
export const maxNameBytes = 255

/** Parses a Raft address: `host:port` or a Unix socket. */
export const addressOf = (flag: string, text: string): Parsed<Address.Address | Address.SocketFile> =>
  Result.fromNullishOr(Address.locate(text), () => `${flag} ${text} is not host:port or unix:/path`)

const errorOf = ({ address, id }: Member): string | undefined =>
  Buffer.byteLength(id) > maxNameBytes ? `a name is longer than ${maxNameBytes} bytes` : Address.faultOfMember(address)

export const parse = (text: string): Parsed<ReadonlyArray<Member>> =>
  Result.flatMap(MemberList.parse(text), (members) => {
    const error = members.map(errorOf).find((error) => error !== undefined)
    return error === undefined ? Result.succeed(members) : Result.fail(error)
  }).pipe(Result.mapError((error) => `--cluster: ${error}`))
