package dev.mosey.node.route;

import dev.mosey.policy.right.Principal;
import org.jspecify.annotations.NullUnmarked;

/**
 * The sender of an API request.
 *
 * @param principal the authenticated principal
 * @param address the client's IP address
 */
@NullUnmarked
public record Requester(Principal principal, String address) {}
