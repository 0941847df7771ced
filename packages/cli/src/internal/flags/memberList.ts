/**
 * The members of a cluster on a command line: `id=host:port,id=host:port,…`.
 *
 * @since 0.1.0
 */
import * as Address from "@effect-raft/transport/Address"
import * as MemberList from "effect-raft/MemberList"
import * as Result from "effect/Result"

/**
 * @category models
 * @since 0.1.0
 */
export interface Member extends MemberList.Named {}

/**
 * Returns the members, or what is wrong with the first invalid one. Blanks around commas do not matter.
 *
 * @category constructors
 * @since 0.1.0
 */
export const parse = (text: string): Result.Result<ReadonlyArray<Member>, string> =>
  Result.flatMap(MemberList.parse(text), (members) => {
    const fault = members.map(({ address }) => Address.faultOfMember(address)).find((fault) => fault !== undefined)
    return fault === undefined ? Result.succeed(members) : Result.fail(fault)
  })

/**
 * Formats the members as `parse` reads them.
 *
 * @category conversions
 * @since 0.1.0
 */
export const format: (members: ReadonlyArray<Member>) => string = MemberList.format
