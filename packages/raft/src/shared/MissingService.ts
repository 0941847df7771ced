/**
 * Lets `@effect-raft/node` distinguish a member that lacks a service from one that is unreachable.
 *
 * @since 0.7.0
 */
import { Busy } from "../RaftError.ts"

/**
 * The `ServicePending` error of a local client, if a connected member runs a version without the service.
 *
 * @category errors
 * @since 0.7.0
 */
export class MissingService extends Busy {}
