import com.alibaba.cloud.ai.a2a.registry.nacos.discovery.NacosAgentCardProvider;
import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.listener.AbstractNacosAgentCardListener;
import com.alibaba.nacos.api.ai.listener.AbstractNacosMcpServerListener;
import com.alibaba.nacos.api.ai.listener.NacosAgentCardEvent;
import com.alibaba.nacos.api.ai.listener.NacosMcpServerEvent;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.config.listener.Listener;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.exception.runtime.NacosRuntimeException;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.EventListener;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Calls the methods of Nacos's client that lines of JSON on the standard input name, and answers
 * each with a line. It ends with its input, so that it never outlives its test.
 */
public class Driver {
    static final ObjectMapper JSON = new ObjectMapper().setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);

    final Map<String, Object> listeners = new HashMap<>();
    final Map<String, Object> heard = new ConcurrentHashMap<>();
    Object service;
    Class<?> api;

    public static void main(String[] arguments) throws Exception {
        var out = System.out;
        System.setOut(System.err);
        var clients = new HashMap<Integer, Driver>();
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            var request = JSON.readTree(line);
            var answer = JSON.createObjectNode();
            try {
                var client = clients.computeIfAbsent(request.get("client").asInt(), id -> new Driver());
                answer.set("result", JSON.valueToTree(client.call(request.get("method").asText(), request.get("args"))));
            } catch (Throwable thrown) {
                var e = thrown instanceof InvocationTargetException ? thrown.getCause() : thrown;
                int code = e instanceof NacosException n ? n.getErrCode() : e instanceof NacosRuntimeException r ? r.getErrCode() : 0;
                answer.putObject("error").put("code", code).put("text", e.toString());
                e.printStackTrace();
            }
            out.write(JSON.writeValueAsBytes(answer));
            out.println();
        }
        Runtime.getRuntime().halt(0);
    }

    Object call(String name, JsonNode args) throws Exception {
        return switch (name) {
            case "open" -> open(args.get(0).asText(), JSON.treeToValue(args.get(1), Properties.class));
            case "close" -> invoke(api == AiService.class ? "shutdown" : "shutDown", args);
            case "heard" -> heard.get(args.get(0).asText());
            case "discover" -> {
                var agent = new NacosAgentCardProvider((AiService) service).getAgentCard(args.get(0).asText());
                yield Map.of("url", agent.url(), "card", agent.getAgentCard());
            }
            default -> invoke(name, args);
        };
    }

    Object open(String kind, Properties properties) throws Exception {
        switch (kind) {
            case "naming" -> { api = NamingService.class; service = NacosFactory.createNamingService(properties); }
            case "config" -> { api = ConfigService.class; service = NacosFactory.createConfigService(properties); }
            case "admin" -> {
                // Only one version of the client has these classes.
                var in = "com.alibaba.nacos.maintainer.client.ai.";
                api = Class.forName(in + "AiMaintainerService");
                service = Class.forName(in + "AiMaintainerFactory").getMethod("createAiMaintainerService", Properties.class).invoke(null, properties);
            }
            default -> { api = AiService.class; service = AiFactory.createAiService(properties); }
        }
        return null;
    }

    /** Calls the overload whose parameters fit the types of the arguments. */
    Object invoke(String name, JsonNode args) throws Exception {
        overloads:
        for (Method method : api.getMethods()) {
            if (!method.getName().equals(name) || method.getParameterCount() != args.size()) {
                continue;
            }
            var values = new Object[args.size()];
            for (int i = 0; i < values.length; i++) {
                if (!fits(args.get(i), method.getParameterTypes()[i])) {
                    continue overloads;
                }
            }
            for (int i = 0; i < values.length; i++) {
                var type = method.getParameterTypes()[i];
                values[i] = args.get(i).has("listener")
                    ? listeners.computeIfAbsent(args.get(i).get("listener").asText(), key -> listener(type, event -> heard.put(key, event)))
                    : JSON.convertValue(args.get(i), JSON.constructType(method.getGenericParameterTypes()[i]));
            }
            return method.invoke(service, values);
        }
        throw new NoSuchMethodException(api.getSimpleName() + "." + name + args);
    }

    static boolean fits(JsonNode arg, Class<?> type) {
        return switch (arg.getNodeType()) {
            case NULL -> !type.isPrimitive();
            case STRING -> type == String.class;
            case BOOLEAN -> type == boolean.class;
            case NUMBER -> type == int.class || type == long.class;
            case ARRAY -> Collection.class.isAssignableFrom(type);
            default -> type.getName().startsWith("com.alibaba.") && arg.has("listener") == type.getName().endsWith("Listener");
        };
    }

    static Object listener(Class<?> type, Consumer<Object> hear) {
        if (type == EventListener.class) {
            return (EventListener) event -> hear.accept(((NamingEvent) event).getInstances());
        }
        if (type == Listener.class) {
            return new AbstractListener() {
                public void receiveConfigInfo(String content) { hear.accept(content == null ? "" : content); }
            };
        }
        if (type == AbstractNacosAgentCardListener.class) {
            return new AbstractNacosAgentCardListener() {
                public void onEvent(NacosAgentCardEvent event) { hear.accept(event.getAgentCard()); }
            };
        }
        return new AbstractNacosMcpServerListener() {
            public void onEvent(NacosMcpServerEvent event) { hear.accept(event.getMcpServerDetailInfo()); }
        };
    }
}
