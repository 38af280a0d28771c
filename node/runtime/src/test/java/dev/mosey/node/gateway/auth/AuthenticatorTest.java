package dev.mosey.node.gateway.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.mosey.node.gateway.http.HttpServer;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.policy.right.Principal;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AuthenticatorTest {
  private final Authenticator authenticator =
      new Authenticator(
          token ->
              token.equals("s3cret") ? Optional.of(Principal.withClusterKey("")) : Optional.empty(),
          false,
          Set.of("127.0.0.1", "localhost", "::1"),
          HttpServer::isAnonymousPath);

  private int statusOf(
      String method, String path, String authorization, String host, String origin) {
    ApiException e =
        catchThrowableOfType(
            ApiException.class,
            () -> authenticator.authenticate(method, path, authorization, host, origin));
    return e == null ? 200 : e.problem().status();
  }

  @Test
  void healthEndpointsNeedNoToken() {
    for (String path :
        new String[] {"/ready", "/alive", "/health", "/metrics", "/cluster/members"}) {
      assertThat(statusOf("GET", path, null, "127.0.0.1:7626", null)).as(path).isEqualTo(200);
    }
  }

  @Test
  void otherEndpointsRequireClusterToken() {
    assertThat(statusOf("GET", "/mosey/v1/jobs", null, null, null)).isEqualTo(401);
    assertThat(statusOf("GET", "/mosey/v1/jobs", "Bearer wrong", null, null)).isEqualTo(401);
    assertThat(statusOf("GET", "/mosey/v1/jobs", "Basic s3cret", null, null)).isEqualTo(401);
    assertThat(statusOf("PUT", "/cluster/members", null, null, null)).isEqualTo(401);
    assertThatCode(
            () ->
                authenticator.authenticate(
                    "GET", "/mosey/v1/jobs", "Bearer s3cret", "[::1]:7626", null))
        .doesNotThrowAnyException();
  }

  @Test
  void rejectsForeignHostOrOriginDespiteValidToken() {
    assertThat(statusOf("GET", "/mosey/v1/jobs", "Bearer s3cret", "evil.example:7626", null))
        .isEqualTo(403);
    assertThat(
            statusOf("GET", "/mosey/v1/jobs", "Bearer s3cret", "localhost", "https://evil.example"))
        .isEqualTo(403);
    assertThat(statusOf("GET", "/ready", null, "evil.example", null)).isEqualTo(403);
  }
}
