package dev.mosey.node.gateway.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.handover.Transfer;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class TransfersTest {
  @Test
  void jobIsSubmittedOnlyWhenItsClientRepeatsTheRequest() {
    List<Runnable> background = new ArrayList<>();
    List<String> submitted = new ArrayList<>();
    Transfers transfers = new Transfers(background::add);
    Api api = new Api();
    transfers.register(api);
    ApiRequest request = ApiRequest.post("/jobs").withUser("ann");
    Transfers.Work upload =
        transfer -> {
          transfer.begin("copying");
          transfer.setBytes(3, 4);
          return () -> {
            submitted.add("job");
            return CompletableFuture.completedFuture(ApiResponse.created(List.of()));
          };
        };

    ApiResponse accepted = transfers.start(request, NodeName.of("server"), upload).join();
    assertThat(accepted.status()).isEqualTo(202);
    String id = Json.parse(accepted.body(), Transfer.View.class).transfer();
    background.forEach(Runnable::run);
    ApiRequest poll = ApiRequest.get("/transfers/" + id);
    assertThat(new String(api.handle(poll.withUser("ann")).join().body(), StandardCharsets.UTF_8))
        .contains("\"finished\":true", "\"step\":\"copying\"")
        .contains("\"done_bytes\":3", "\"total_bytes\":4");
    assertThat(api.handle(poll.withUser("bob")).join().status()).isEqualTo(404);
    assertThat(submitted).isEmpty();

    ApiRequest repeated = request.withParameter(Transfers.PARAMETER, id);
    assertThat(transfers.resume(repeated.withUser("bob"))).isEmpty();
    assertThat(transfers.resume(repeated).orElseThrow().join().status()).isEqualTo(201);
    assertThat(submitted).containsExactly("job");
  }
}
