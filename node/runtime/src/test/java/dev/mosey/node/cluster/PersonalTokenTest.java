package dev.mosey.node.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.json.Json;
import java.util.Base64;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.CharRange;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class PersonalTokenTest {
  private static final byte[] KEY = PersonalToken.signingKey("secret".getBytes(UTF_8));
  private static final PersonalToken ANN = new PersonalToken("ann", false, 1_000, "c0ffee");

  @Test
  void identifiesUserUntilExpiry() {
    String text = ANN.sign(KEY);
    assertThat(text).matches("mosey-user\\.[A-Za-z0-9_-]+\\.[A-Za-z0-9_-]{43}");
    assertThat(PersonalToken.verify(text, KEY, 999)).contains(ANN);
    assertThat(PersonalToken.verify(text, KEY, 1_000)).isEmpty();
  }

  @Test
  void rejectsTokenSignedWithDifferentKey() {
    byte[] otherKey = PersonalToken.signingKey("other".getBytes(UTF_8));
    assertThat(PersonalToken.verify(ANN.sign(otherKey), KEY, 0)).isEmpty();
    assertThat(PersonalToken.verify(ANN.sign("secret".getBytes(UTF_8)), KEY, 0)).isEmpty();
  }

  @Test
  void rejectsTamperedClaims() {
    String signature = ANN.sign(KEY).replaceFirst(".*\\.", "");
    for (PersonalToken forgedToken :
        new PersonalToken[] {
          new PersonalToken("bob", false, 1_000, "c0ffee"),
          new PersonalToken("ann", true, 1_000, "c0ffee"),
          new PersonalToken("ann", false, 9_000, "c0ffee")
        }) {
      String content =
          Base64.getUrlEncoder().withoutPadding().encodeToString(Json.bytes(forgedToken));
      assertThat(PersonalToken.verify("mosey-user." + content + "." + signature, KEY, 0)).isEmpty();
    }
  }

  @Property(seed = "1")
  void rejectsAnySingleCharacterChange(
      @ForAll @IntRange(max = 2_000) int offset,
      @ForAll @CharRange(from = '!', to = '~') char replacement) {
    String text = ANN.sign(KEY);
    int index = offset % text.length();
    String tamperedText = text.substring(0, index) + replacement + text.substring(index + 1);
    assertThat(PersonalToken.verify(tamperedText, KEY, 0).isPresent())
        .isEqualTo(tamperedText.equals(text));
  }

  @Test
  void rejectsMalformedToken() {
    for (String text : new String[] {"", ".", "mosey-user.", "mosey-user..", "x".repeat(5_000)}) {
      assertThat(PersonalToken.verify(text, KEY, 0)).as(text).isEmpty();
    }
  }
}
