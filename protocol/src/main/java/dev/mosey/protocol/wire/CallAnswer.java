package dev.mosey.protocol.wire;

/**
 * The response to a {@link Call}.
 *
 * @param call the request id
 * @param status the HTTP status
 * @param body JSON of limited size; longer lists are paginated
 */
public record CallAnswer(long call, int status, byte[] body) implements WireMessage {}
