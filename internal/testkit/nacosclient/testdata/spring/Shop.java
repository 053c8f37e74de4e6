import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.discovery.DiscoveryClient;

/** Prints its property pool and the ports of the service stock, once it has started. */
@EnableAutoConfiguration
public class Shop {
    public static void main(String[] args) {
        var context = SpringApplication.run(Shop.class, args);
        var ports = context.getBean(DiscoveryClient.class).getInstances("stock").stream().map(i -> i.getPort()).sorted().toList();
        System.out.println("shop has: pool=" + context.getEnvironment().getProperty("pool") + " " + ports);
    }
}
