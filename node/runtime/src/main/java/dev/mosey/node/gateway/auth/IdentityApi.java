package dev.mosey.node.gateway.auth;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Reports the user that a client's requests act as. The cluster token does not name one. */
public final class IdentityApi {
  private static final Schema IDENTITY_RESPONSE =
      new Schema(
          """
          {"type": "object", "properties": {"user": {"type": "string"}}, "required": ["user"]}
          """);

  private IdentityApi() {}

  public static void register(Api api) {
    api.add(
        Route.get(
                "whoami",
                AUTHENTICATED,
                (request, captures) ->
                    CompletableFuture.completedFuture(
                        ApiResponse.ok(Map.of("user", request.user()))))
            .response(IDENTITY_RESPONSE));
  }
}
