package dev.mosey.protocol.wire;

/**
 * An HTTP API request forwarded to another node, such as a query for that home's part of a list or
 * an action on one of its tasks. This lets any node serve the whole cluster. The forwarding node
 * has already authorized the request.
 *
 * @param call a request id that is unique at the sender
 * @param user the requesting user
 * @param method the HTTP method
 * @param path the path and query, relative to {@code /mosey/v1}
 * @param key the idempotency key, or null
 * @param body JSON of limited size, or null
 */
public record Call(long call, String user, String method, String path, String key, byte[] body)
    implements WireMessage {}
