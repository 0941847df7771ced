/** The error that blocks a node instead of failing a command, because another version would succeed. */

/** The log or snapshot was written by a version of the service whose commands or state this version cannot read. */
export class Unsupported extends Error {}
