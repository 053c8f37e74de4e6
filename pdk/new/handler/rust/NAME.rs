//! {{name}} redirects /old, joins two responses for /product, and passes all other requests on.

#[path = "pdk/rust/handler.rs"]
mod edgecache;

use edgecache::{fetch, get, Body, Error};
use http::{Request, Response};
use serde_json::{Map, Value};

edgecache::handler!(handle);

// This runs for each request, and its fetches come from the cache. To let the node keep a
// response, return edgecache::cacheable(response). A kept response skips all of this code, so
// do that only if neither the route nor a check before it uses the clock, chance or a variable
// that outlasts the request.
fn handle(request: Request<Body>) -> Result<Response<Body>, Error> {
    let response = match request.uri().path() {
        "/old" => Response::builder().status(301).header("location", "/new").body(Body::default())?,
        "/product" => product(&request.uri().query().map_or(String::new(), |query| format!("?{}", query)))?,
        _ => fetch(request)?,
    };
    Ok(response)
}

fn product(query: &str) -> Result<Response<Body>, Error> {
    let (item, stock) = (get(&format!("/item{}", query))?, get(&format!("/stock{}", query))?);
    if !item.status().is_success() {
        return Ok(item);
    }
    if !stock.status().is_success() {
        return Ok(stock);
    }
    let mut product: Map<String, Value> = serde_json::from_slice(&item.into_body().bytes()?)?;
    product.insert("stock".into(), serde_json::from_slice(&stock.into_body().bytes()?)?);
    Ok(Response::builder().header("content-type", "application/json").body(serde_json::to_vec(&product)?.into())?)
}

#[cfg(test)]
mod tests {
    use super::edgecache::testing::Host;
    use http::{Request, Response};

    #[test]
    fn a_product_is_an_item_with_its_stock() {
        let host = Host::new(|request| Response::new(format!(r#"{{"from":"{}"}}"#, request.uri()).into()));
        let answer = host.serve(Request::get("/product?id=1").body("").unwrap(), super::handle).unwrap();
        assert_eq!(answer.body, br#"{"from":"/item?id=1","stock":{"from":"/stock?id=1"}}"#);
    }
}
